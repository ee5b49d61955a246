const paths = {
  back: "M15 5l-7 7 7 7",
  close: "M6 6l12 12M18 6L6 18",
  search: "M10.5 17a6.5 6.5 0 1 0 0-13 6.5 6.5 0 0 0 0 13zM15.5 15.5L20 20",
  pencil: "M12 20h8M4 20l1-4L16.5 4.5a2 2 0 0 1 3 3L8 19z",
  dots: "M12 6v.01M12 12v.01M12 18v.01",
  send: "M12 19V5M6 11l6-6 6 6",
  down: "M6 9l6 6 6-6",
  bell: "M6 16V11a6 6 0 0 1 12 0v5l1.5 2h-15zM10 21h4",
  muted: "M4 4l16 16M8.5 6.1A6 6 0 0 1 18 11v3.5M6.2 9.5A6 6 0 0 0 6 11v5l-1.5 2H17M10 21h4",
  people: "M9 11a3.5 3.5 0 1 0 0-7 3.5 3.5 0 0 0 0 7zM2.5 20c0-3.5 2.9-5.5 6.5-5.5s6.5 2 6.5 5.5M16 4.3a3.5 3.5 0 0 1 0 6.4M18 14.9c2.1.7 3.5 2.5 3.5 5.1",
  person: "M12 12a4 4 0 1 0 0-8 4 4 0 0 0 0 8zM4.5 20.5c0-3.8 3.4-6 7.5-6s7.5 2.2 7.5 6",
  add: "M10 11a3.5 3.5 0 1 0 0-7 3.5 3.5 0 0 0 0 7zM3.5 20c0-3.5 2.9-5.5 6.5-5.5 1.8 0 3.4.5 4.6 1.4M18 14v6M15 17h6",
  leave: "M14 4H6a1 1 0 0 0-1 1v14a1 1 0 0 0 1 1h8M10 12h10M17 9l3 3-3 3",
  devices: "M4 5h13v9H4zM2 18h11M15.5 11H21v9h-5.5z",
  theme: "M12 4a8 8 0 1 0 0 16zM12 4a8 8 0 0 1 0 16",
  envelope: "M4 6h16v12H4zM4 7l8 6 8-6",
  trash: "M5 7h14M9 7V4.5h6V7M7 7l1 13h8l1-13",
  retry: "M19 12a7 7 0 1 1-2.2-5.1M19 4v4h-4",
  chat: "M5 5h14a2 2 0 0 1 2 2v8a2 2 0 0 1-2 2h-7l-4.5 3.5V17H5a2 2 0 0 1-2-2V7a2 2 0 0 1 2-2z",
  alert: "M12 8v5M12 16.5v.01M12 21a9 9 0 1 0 0-18 9 9 0 0 0 0 18z",
  check: "M5 12.5l4.5 4.5L19 7.5",
  reply: "M10 6L4 12l6 6M4.5 12H14a6 6 0 0 1 6 6v1",
  forward: "M14 6l6 6-6 6M19.5 12H10a6 6 0 0 0-6 6v1",
  smile: "M12 21a9 9 0 1 0 0-18 9 9 0 0 0 0 18zM8.5 14.5c.8 1.2 2 1.9 3.5 1.9s2.7-.7 3.5-1.9M9 9.5v.01M15 9.5v.01",
  copy: "M9 9h10v11H9zM15 9V4H5v11h4",
  clip: "M20 11.5l-8 8a5 5 0 0 1-7-7l8.5-8.5a3.3 3.3 0 0 1 4.7 4.7l-8.5 8.5a1.6 1.6 0 0 1-2.3-2.3l7.8-7.8",
  picture: "M4 5h16v14H4zM4 16l4.5-4.5L13 16l2.5-2.5L20 18M15.5 9v.01",
  file: "M6 3h8l4 4v14H6zM14 3v4h4",
  download: "M12 4v11M7 10.5l5 5 5-5M5 20h14",
  play: "M8 5l11 7-11 7z",
  pause: "M9 5v14M15 5v14",
  microphone: "M9 6a3 3 0 0 1 6 0v5a3 3 0 0 1-6 0zM5.5 11a6.5 6.5 0 0 0 13 0M12 17.5V21",
  pin: "M9 4h6M10 4l-.5 6L6.5 13.5v1.5h11v-1.5L14.5 10 14 4M12 15v6",
  archive: "M4 5h16v4H4zM5.5 9v10h13V9M10 13h4",
  block: "M12 21a9 9 0 1 0 0-18 9 9 0 0 0 0 18zM5.7 5.7l12.6 12.6",
  flag: "M6 21V4M6 5c4-2.5 7 2.5 12 0v9c-5 2.5-8-2.5-12 0",
  link: "M10 14a4 4 0 0 0 5.7 0l3-3A4 4 0 0 0 13 5.3l-1.2 1.2M14 10a4 4 0 0 0-5.7 0l-3 3A4 4 0 0 0 11 18.7l1.2-1.2",
  settings: "M5 7h8M17 7h2M5 17h2M11 17h8M15 9a2 2 0 1 0 0-4 2 2 0 0 0 0 4zM9 19a2 2 0 1 0 0-4 2 2 0 0 0 0 4z",
  channel: "M5 10v4h3l8 4.5V5.5L8 10zM19 10.5a3 3 0 0 1 0 3M8 14l1.5 5.5h2L10.5 15",
  place: "M12 21c-4.5-4-7-7.5-7-11a7 7 0 0 1 14 0c0 3.5-2.5 7-7 11zM12 12a2 2 0 1 0 0-4 2 2 0 0 0 0 4z",
  plus: "M12 5v14M5 12h14",
  info: "M12 11v5M12 8v.01M12 21a9 9 0 1 0 0-18 9 9 0 0 0 0 18z",
  next: "M9 5l7 7-7 7",
  timer: "M12 21a8 8 0 1 0 0-16 8 8 0 0 0 0 16zM12 9v4l2.5 1.5M9.5 2.5h5",
  lock: "M7 10.5h10a1.5 1.5 0 0 1 1.5 1.5v7a1.5 1.5 0 0 1-1.5 1.5H7A1.5 1.5 0 0 1 5.5 19v-7A1.5 1.5 0 0 1 7 10.5zM8.5 10.5v-3a3.5 3.5 0 0 1 7 0v3",
  verified: "M12 3l7.5 3v5.5c0 4.5-3 8-7.5 9.5-4.5-1.5-7.5-5-7.5-9.5V6zM8.8 12l2.3 2.3 4.1-4.3",
  scan: "M4 8V4h4M16 4h4v4M20 16v4h-4M8 20H4v-4M7 12h10",
  key: "M14.5 13a4.5 4.5 0 1 0-4-2.4L3.5 17.5V20.5H7v-2.5h2.5v-2.5l1.8-1.7a4.5 4.5 0 0 0 3.2-.8zM15.5 8.5v.01",
};

export type IconName = keyof typeof paths;

/** These point in reading direction, and are mirrored for right-to-left languages. */
const directional = new Set<IconName>(["back", "next", "reply", "forward", "leave", "channel"]);

export function Icon({ name }: { name: IconName }) {
  return <svg className={directional.has(name) ? "icon directional" : "icon"} viewBox="0 0 24 24" aria-hidden="true"><path d={paths[name]} strokeWidth={name === "dots" ? 3 : undefined} /></svg>;
}
