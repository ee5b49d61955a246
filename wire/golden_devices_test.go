package wire

import (
	"bytes"
	"maps"
)

// withDeviceRequests adds the requests that let a user have several devices with encryption.
func withDeviceRequests(all map[string]*Request) map[string]*Request {
	maps.Copy(all, map[string]*Request{
		"put_user_file":     {Id: 67, PutUserFile: &PutUserFile{Name: "backup/index", Size: 1204, Sha256: bytes.Repeat([]byte{0x5a}, 32)}},
		"get_user_file":     {Id: 68, GetUserFile: &GetUserFile{Name: "backup/index"}},
		"list_user_files":   {Id: 69, ListUserFiles: &ListUserFiles{Prefix: "backup/", After: "backup/a"}},
		"delete_user_files": {Id: 70, DeleteUserFiles: &DeleteUserFiles{Name: "link/"}},
		"withdraw_device":   {Id: 71, WithdrawDevice: &WithdrawDevice{}},
		"set_device_list":   {Id: 72, SetDeviceList: &SetDeviceList{List: []byte("signed"), Version: 3}},
		"get_device_lists":  {Id: 73, GetDeviceLists: &GetDeviceLists{Conversation: conversation, Users: []string{"bob"}}},
		"send_note":         {Id: 74, SendNote: &SendNote{Conversation: conversation, Data: []byte{0, 1, 0, 2}}},
		"group_log_notes":   {Id: 75, GroupLog: &GetGroupLog{Conversation: conversation, From: 11, Notes: true}},
		"report_quotes":     {Id: 76, Report: &Report{Conversation: conversation, Seqs: []uint64{41, 42}, Quotes: []string{"", "Grüße"}}},

		"send_direct_note": {Id: 90, SendDirectNote: &SendDirectNote{Conversation: conversation, User: "ann", Data: []byte("signed"), Seq: 41}},
		"direct_notes":     {Id: 91, DirectNotes: &GetDirectNotes{After: at, Delete: []int64{at}}},
		"send_direct_note_answer": {Id: 92, SendDirectNote: &SendDirectNote{
			Conversation: conversation, User: "bob", Data: []byte("signed"), Device: bytes.Repeat([]byte{7}, 16),
		}},
	})
	return withControlRequests(withSearchRequests(withAnnotationRequests(withBatchRequests(all))))
}

// withDeviceMessages adds the replies to those requests.
func withDeviceMessages(all map[string]*ServerMessage) map[string]*ServerMessage {
	file := &UserFile{Name: "backup/index", Size: 1204, Sha256: bytes.Repeat([]byte{0x5a}, 32), At: at}
	note := &Entry{Number: 11, After: 43, At: at, From: "bob", Data: []byte{0, 1, 0, 2}, Note: true, Delivered: 42}
	maps.Copy(all, map[string]*ServerMessage{
		"user_files":      {ReplyTo: 69, UserFiles: &UserFiles{Files: []*UserFile{file}, More: true, Used: 4096, Quota: 1 << 30}},
		"device_lists":    {ReplyTo: 73, DeviceLists: &DeviceLists{Lists: []*DeviceList{{User: "bob", List: []byte("signed"), Version: 4}}}},
		"group_log_notes": {ReplyTo: 75, GroupLog: &GroupLog{Entries: []*Entry{note}, Next: 12}},

		"direct_notes": {ReplyTo: 91, DirectNotes: &DirectNotes{More: true, Last: at, Notes: []*DirectNote{{
			At: at, Conversation: conversation, From: "ann", Device: bytes.Repeat([]byte{7}, 16), Answer: true, Data: []byte("signed"),
			List: []byte("list"),
		}}}},

		"devices_with_keys":      {ReplyTo: 93, Devices: &Devices{Devices: []*Device{{Device: bytes.Repeat([]byte{7}, 16), Key: signatureKey}}}},
		"welcome_cannot_encrypt": {Welcome: &Welcome{User: "ann", CannotEncrypt: true}},
	})
	return withControlMessages(withSearchMessages(withAnnotationMessages(withBatchMessages(all))))
}
