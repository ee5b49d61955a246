/** quick are the emoji above a message, which react with one press. */
export const quick = ["👍", "❤️", "😂", "😮", "😢", "🙏"] as const;
