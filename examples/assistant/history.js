// What the model and the agent get of a conversation.

/** Returns a message's text, or the caption of its files. */
export const textOf = ({ text, caption }) => text ?? caption?.trim() ?? "";

/** Returns turns that start with the user's and alternate, as some models require. A retried question appears once. */
export function turnsOf(history, user) {
  const turns = [];
  for (const { from, text } of history) {
    const role = from === user ? "user" : "assistant";
    if (turns.length === 0 && role !== "user") continue;
    if (turns.at(-1)?.role !== role) turns.push({ role, texts: [] });
    const { texts } = turns.at(-1);
    if (texts.at(-1) !== text) texts.push(text);
  }
  return turns.map(({ role, texts }) => ({ role, content: texts.join("\n\n") }));
}

/** Returns the start of each of the user's last five messages, as quotes. */
export function quoteQuestions(history, user) {
  const questions = history.filter(({ from, text }) => from === user && text.trim() !== "/human");
  return questions.slice(-5).map(({ text }) => [...text].slice(0, 1000).join("").replace(/^/gm, "> "));
}
