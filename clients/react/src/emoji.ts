// The emoji that are offered. Any other can be sent, from the system's own keyboard.

/** quick are those that stand above a message, to answer it with one press. */
export const quick = ["👍", "❤️", "😂", "😮", "😢", "🙏"] as const;

/** more are those behind the plus, by what they say. */
export const more: readonly string[] = (
  "👍 👎 ❤️ 🔥 🎉 👏 🙏 💯 ✅ ❌ 👀 🤝 💪 🙌 👌 ✌️ 🤞 👋 " +
  "😀 😂 🤣 😊 😍 🥰 😘 😎 🤩 🥳 😇 🙂 🙃 😉 😋 😴 🤗 🤔 " +
  "😮 😱 😳 🥺 😢 😭 😔 😞 😤 😡 🤯 😬 🙄 😅 🤨 🤒 🥶 🥵 " +
  "💔 💙 💚 💛 🧡 💜 ✨ ⭐ 🌈 ☀️ 🌧️ ❄️ 🍀 🌹 🎂 🍕 ☕ 🍻 " +
  "⚽ 🏆 🎶 📷 🚀 🚲 🚆 🏡 🐶 🐱 💡 📌 ⏰ 💤 🤷 🤦 🙈 🤡"
).split(" ");
