/** Stops the server's clock at a time, for the components of a page. They do not follow the page's own clock. */
export const fixServerTime = (page, time) =>
  page.locator(".chat-bar").evaluate((element, time) => {
    let fiber = element[Object.keys(element).find((key) => key.startsWith("__reactFiber"))];
    while (!fiber.memoizedProps?.value?.client) fiber = fiber.return;
    fiber.memoizedProps.value.client.serverTime = () => new Date(time);
  }, time);
