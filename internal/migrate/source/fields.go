package source

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/parleychat/parley/internal/migrate/export"
)

// fieldSet has the fields of a record that a reader uses, and those that it knows to carry nothing for Parley.
type fieldSet map[string]bool

func fieldsOf(names string) fieldSet {
	set := fieldSet{}
	for name := range strings.FieldsSeq(names) {
		set[name] = true
	}
	return set
}

var (
	slackUserFields = fieldsOf(`color deleted enterprise_id enterprise_user has_2fa has_files id is_admin is_app_user is_bot is_connector_bot
		is_email_confirmed is_forgotten is_invited_user is_owner is_primary_owner is_restricted is_stranger is_ultra_restricted
		is_workflow_bot locale name presence profile real_name status team_id two_factor_type tz tz_label tz_offset updated
		who_can_share_contact_card`)
	slackChannelFields = fieldsOf(`context_team_id created creator id is_archived is_channel is_general is_group is_im is_member is_mpim
		is_open is_private last_read members name name_normalized num_members pins previous_names purpose shared_team_ids topic updated user`)
	slackMessageFields = fieldsOf(`app_id attachments blocks bot_id bot_link bot_profile client_msg_id comment delete_original deleted_ts
		display_as_bot edited file files hidden icons inviter is_ephemeral is_intro is_locked is_starred item_type last_read latest_reply
		members name old_name parent_user_id pinned_info pinned_to purpose reactions replace_original replies reply_count reply_users
		reply_users_count root source_team subscribed subtype team text thread_ts topic ts type upload upload_reply_to user user_profile
		user_team username x_files`)

	sendbirdUserFields = fieldsOf(`access_token created_at discovery_keys has_ever_logged_in image is_active is_bot is_hide_me_from_friends
		is_online last_seen_at locale metadata name nickname preferred_languages profile_url require_auth_for_profile_image role
		session_tokens user_id`)
	sendbirdMemberFields = fieldsOf(`image is_active is_bot is_muted is_online last_seen_at metadata name nickname profile_url
		require_auth_for_profile_image role state user_id`)
	sendbirdChannelFields = fieldsOf(`channel_url cover_url created_at created_by custom_type data delivery_receipt freeze
		is_access_code_required is_broadcast is_discoverable is_distinct is_public is_super joined_member_count last_message
		max_length_message member_count members name operators participant_count read_receipt unread_mention_count unread_message_count`)
	sendbirdMessageFields = fieldsOf(`channel_type channel_url created_at custom_type data file files is_op_msg is_removed is_reply_to_channel
		mention_type mentioned_users message message_events message_id message_retention_hour message_survival_seconds og_tag
		parent_message_id parent_message_info parent_message_text poll reactions req_id require_auth root_message_id silent thread_info
		thumbnails type updated_at user`)
)

// reportUnknown lists the fields of a valid record that are not known, unless they are empty.
func (in *Input) reportUnknown(kind export.Kind, r record, known fieldSet) {
	var fields map[string]json.RawMessage
	_ = json.Unmarshal(r.json, &fields) // the reader has decoded it
	maps.DeleteFunc(fields, func(name string, value json.RawMessage) bool {
		return known[name] || slices.Contains([]string{"null", "false", "0", `""`, "[]", "{}"}, string(value))
	})
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		in.Report.Change(kind, r.where(), fmt.Sprintf("ignored the unknown field %.60q", name))
	}
}
