import type { Conversation } from "@parleychat/client";
import { useClient, useConnection, useConversations } from "@parleychat/react-native";
import { useState } from "react";
import { Alert, Button, FlatList, Pressable, Text, TextInput, View } from "react-native";
import { styles } from "./styles";
import { textOf, titleOf } from "./texts";

export function ListScreen({ onOpen }: { onOpen: (id: string) => void }) {
  const client = useClient();
  const { status, error } = useConnection();
  const { conversations, loading } = useConversations();
  const [user, setUser] = useState("");

  const start = () =>
    client?.createDirect(user.trim()).then(
      ({ id }) => onOpen(id),
      (e: Error) => Alert.alert("No chat was started", e.message),
    );

  return (
    <View style={styles.screen}>
      <View style={styles.bar}>
        <Text style={styles.title}>Chats</Text>
        {status !== "online" && <Text style={styles.quiet}>{error?.message ?? status}</Text>}
      </View>
      <FlatList
        data={conversations}
        keyExtractor={({ id }) => id}
        renderItem={({ item }) => <Row conversation={item} onPress={() => onOpen(item.id)} />}
        ListEmptyComponent={<Text style={[styles.bar, styles.quiet]}>{loading ? "Loading…" : "No conversations yet"}</Text>}
      />
      <View style={styles.bar}>
        <TextInput style={styles.input} placeholder="User name" autoCapitalize="none" value={user} onChangeText={setUser} />
        <Button title="New chat" disabled={!user.trim()} onPress={start} />
      </View>
    </View>
  );
}

function Row({ conversation, onPress }: { conversation: Conversation; onPress: () => void }) {
  const { preview, unread } = conversation;
  return (
    <Pressable accessibilityRole="button" style={styles.bar} onPress={onPress}>
      <View style={styles.grow}>
        <Text style={styles.name} numberOfLines={1}>
          {titleOf(conversation)}
        </Text>
        <Text style={styles.quiet} numberOfLines={1}>
          {preview && textOf(preview)}
        </Text>
      </View>
      {unread > 0 && <Text style={styles.unread}>{unread}</Text>}
    </Pressable>
  );
}
