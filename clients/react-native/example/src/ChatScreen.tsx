import type { Draft, Message, Tick } from "@parleychat/client";
import { useClient, useComposer, useConversation, useTyping, useUser } from "@parleychat/react-native";
import { useEffect } from "react";
import { Alert, AppState, Button, FlatList, Text, TextInput, View } from "react-native";
import { Photo, sendPhoto } from "./Photo";
import { styles } from "./styles";
import { textOf, titleOf } from "./texts";

const report = (e: Error) => Alert.alert("Not sent", e.message);

export function ChatScreen({ id, onBack }: { id: string; onBack: () => void }) {
  const client = useClient();
  const { conversation, messages, drafts, loadOlder, loadNewer, markRead } = useConversation(id);
  const composer = useComposer(id);
  const typing = useTyping(id);

  // Messages count as read only while the app is in front.
  useEffect(() => {
    const read = () => {
      if (AppState.currentState === "active") void markRead();
    };
    read();
    const changes = AppState.addEventListener("change", read);
    return () => changes.remove();
  }, [markRead, messages]);

  return (
    <View style={styles.screen}>
      <View style={styles.bar}>
        <Button title="Back" onPress={onBack} />
        <Text style={styles.title} numberOfLines={1}>
          {conversation && titleOf(conversation)}
        </Text>
        {typing.length > 0 && <Text style={styles.quiet}>typing…</Text>}
      </View>
      <FlatList<Message | Draft>
        inverted
        data={[...messages, ...drafts].reverse()}
        keyExtractor={(item) => ("id" in item ? item.id : String(item.seq))}
        renderItem={({ item }) => ("id" in item ? <Unsent draft={item} /> : <Bubble message={item} tick={conversation?.tick(item.seq)} />)}
        onEndReached={loadOlder}
        onStartReached={loadNewer}
      />
      {composer.error !== "" && <Text style={[styles.bar, styles.quiet]}>{composer.error}</Text>}
      <View style={styles.bar}>
        <Button title="Photo" onPress={() => client && sendPhoto(client, id).catch(report)} />
        <TextInput style={styles.input} placeholder="Message" multiline value={composer.text} onChangeText={composer.setText} />
        <Button title="Send" disabled={!composer.canSend} onPress={composer.send} />
      </View>
    </View>
  );
}

function Bubble({ message, tick }: { message: Message; tick: Tick | undefined }) {
  const { name } = useUser(message.from);
  const photos = message.kind === "image" ? message.media : [];
  return (
    <View style={[styles.bubble, message.own && styles.own]}>
      {photos.map((media) => (
        <Photo key={media} conversation={message.conversation} media={media} />
      ))}
      {photos.length === 0 && <Text>{textOf(message)}</Text>}
      <Text style={styles.quiet}>{message.own ? tick : name}</Text>
    </View>
  );
}

function Unsent({ draft }: { draft: Draft }) {
  const client = useClient();
  return (
    <View style={[styles.bubble, styles.own]}>
      <Text>{textOf(draft)}</Text>
      {draft.status === "failed" ? (
        <Button title="Try again" onPress={() => client?.resend(draft).catch(report)} />
      ) : (
        <Text style={styles.quiet}>{draft.status}</Text>
      )}
    </View>
  );
}
