const operations: Record<string, string> = {
  "delete-any-message": "Delete message",
  "download-any-media": "Open attachment",
  "create-conversation-as": "Create conversation",
  "suspend-user-with": "Suspend user",
  "list-reports-about": "List reports about user",
  "import-users": "Create or update users",
};

/** Returns an operation ID in words: "Suspend user" for suspend-user. */
export function describeOperation(id: string): string {
  const words = id
    .replace(/^admin-/, "")
    .replace(/^inspect-/, "view-")
    .replaceAll("-", " ");
  return operations[id] ?? words.charAt(0).toUpperCase() + words.slice(1);
}

/** Returns a record's item without the IDs that mean nothing to a reader. */
export function describeItem(item: string): string {
  return item
    .replace(/^seq /, "message ")
    .replace(/^media .*/, "an attachment")
    .replace(/^device .*/, "a device");
}
