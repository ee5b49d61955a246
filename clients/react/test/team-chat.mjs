// What a user does with the gallery's team-chat design, in the gallery and in a new app.
import assert from "node:assert/strict";
import { bubble, message, write } from "../../../web/test/browser.mjs";

/** Writes in a conversation at 390 pixels, and finds the way back from every screen. The page must show the list. */
export async function useTeamChatOnPhone(page, name) {
  const click = (role, name) => page.getByRole(role, { name }).click();
  const channel = page.locator(".team-channel", { hasText: name });
  await page.setViewportSize({ width: 390, height: 800 });
  await channel.click();
  await write(page, "Ship it");
  await message(page, "Ship it", "Mark as done");
  await page.locator(".team-row").getByRole("button", { name: "✅ 1" }).waitFor();
  assert.equal(await bubble(page, "Ship it").evaluate((e) => getComputedStyle(e).backgroundColor), "rgba(0, 0, 0, 0)");

  await click("button", "Conversation menu");
  await click("menuitem", "details");
  await click("button", "Media and files");
  await click("button", /^Close$/);
  await click("button", "Close details");
  await click("button", "Conversation menu");
  await click("menuitem", "Archive");
  await click("button", "Back to chats");
  await click("button", "Archive");
  await channel.waitFor();
  await click("button", "Back to all chats");
  await page.getByLabel("Search conversations").fill("Ship it");
  await page.locator(".hit").first().click();
  await click("button", "Back to chats");
  await click("button", "Clear search");
  await page.locator(".team-bar").getByRole("button", { name: "New conversation" }).click();
  await click("button", /^Close$/);
  await page.getByRole("heading", { name: "Northwind" }).waitFor();
}
