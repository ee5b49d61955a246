import type { ComposerLink } from "@parleychat/react/hooks";
import { linkStatusText, t } from "@parleychat/react/internal";
import { StyleSheet, View } from "react-native";
import { LinkCard } from "../messages/LinkCard.tsx";
import { IconButton, TextButton } from "../ui/buttons.tsx";
import { Icon } from "../ui/Icon.tsx";
import { Label } from "../ui/Label.tsx";
import { layout } from "../ui/layout.ts";
import { useColors } from "../ui/theme.ts";

/** The preview that will be sent with the input's text. */
export function PendingLink({ link }: { link: ComposerLink }) {
  const { accent, inkSoft } = useColors();
  return (
    <View style={[layout.row, styles.row]}>
      <Icon name="link" color={accent} label={t("Link preview")} />
      <View style={layout.fill}>
        {link.preview ? (
          <LinkCard link={link.preview} lines={1} />
        ) : (
          <Label size={13} color={inkSoft}>
            {linkStatusText(link)}
          </Label>
        )}
      </View>
      {link.status === "offered" && <TextButton label={t("Add preview")} onPress={link.accept} />}
      <IconButton icon="close" label={t("Remove link preview")} onPress={link.remove} />
    </View>
  );
}

const styles = StyleSheet.create({ row: { gap: 10, paddingTop: 6, paddingStart: 18, paddingEnd: 8 } });
