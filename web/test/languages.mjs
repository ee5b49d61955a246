// The messenger in other languages. These steps find elements by class, not by their English text.
import { bubble, Device, logIn, makeGroup, online, open, write } from "./browser.mjs";

/** logInWith logs a demo user in, in a browser of any `locale`. */
export async function logInWith(browser, server, user, options) {
  const d = await Device.open(browser, server, options);
  await d.page.locator(".login-card input").fill(user);
  await d.page.keyboard.press("Enter");
  await d.page.locator(".pane.list").waitFor();
  await online(d.page);
  return d;
}

export async function send(page, text) {
  await page.locator(".composer textarea").fill(text);
  await page.locator(".composer .send").click();
}

export const arabicTitle = "رحلة الجمعة";

/** arabicGroup opens a group of two with messages in both scripts. The reader's browser is Arabic, the writer's English. */
export async function arabicGroup(browser, server, readerName, writerName, options) {
  const [reader, writer] = await Promise.all([
    logInWith(browser, server, readerName, { ...options, locale: "ar-EG" }),
    logIn(browser, server, writerName),
  ]);
  await makeGroup(writer.page, arabicTitle, readerName);
  await open(reader.page, arabicTitle);
  await write(writer.page, "مرحبًا! متى ننطلق يوم الجمعة؟");
  await bubble(reader.page, "متى ننطلق").waitFor();
  await send(reader.page, "في الثامنة صباحًا، من أمام المكتبة. سأحضر القهوة ☕");
  await bubble(writer.page, "القهوة").waitFor();
  await write(writer.page, "Great, see you there!");
  await bubble(reader.page, "see you there").waitFor();
  return { reader, writer };
}
