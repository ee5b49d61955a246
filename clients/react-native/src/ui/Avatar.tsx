import { hueOf, initials, usePicture } from "@parleychat/react/internal";
import { Image, View } from "react-native";
import { usePalette } from "./theme.ts";
import { Label } from "./Label.tsx";
import { layout } from "./layout.ts";

/** The picture of a user or a group, over their initials. Screen readers skip it, because the name is next to it. */
export function Avatar({ id, name, picture, size }: { id: string; name: string; picture: string; size: number }) {
  const uri = usePicture(picture);
  const backgroundColor = usePalette().avatars[hueOf(id)];
  return (
    <View aria-hidden style={[layout.center, { width: size, height: size, borderRadius: size / 2, overflow: "hidden", backgroundColor }]}>
      <Label size={Math.round(size * 0.38)} color="white" bold allowFontScaling={false}>
        {initials(name)}
      </Label>
      {!!uri && <Image source={{ uri }} style={layout.cover} />}
    </View>
  );
}
