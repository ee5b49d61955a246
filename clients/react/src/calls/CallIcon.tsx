// These are not in ui/Icon.tsx, which every first visit loads.
const paths = {
  phone: "M5.5 4h3L10 8.5 8 10a12 12 0 0 0 6 6l1.5-2 4.5 1.5v3a1.6 1.6 0 0 1-1.7 1.5A15.5 15.5 0 0 1 4 5.7 1.6 1.6 0 0 1 5.5 4z",
  hangUp:
    "M2.5 13.5l2 2.2 3.8-1.8.2-2.4a12 12 0 0 1 7 0l.2 2.4 3.8 1.8 2-2.2a1.5 1.5 0 0 0-.2-2.1 14.5 14.5 0 0 0-18.6 0 1.5 1.5 0 0 0-.2 2.1z",
  camera: "M5 6h8.5a2 2 0 0 1 2 2v8a2 2 0 0 1-2 2H5a2 2 0 0 1-2-2V8a2 2 0 0 1 2-2zM15.5 10.5L21 7.5v9l-5.5-3",
  microphone: "M9 6a3 3 0 0 1 6 0v5a3 3 0 0 1-6 0zM5.5 11a6.5 6.5 0 0 0 13 0M12 17.5V21",
  screen: "M3 5h18v12H3zM8 20.5h8M12 14V8.5M9.5 11L12 8.5l2.5 2.5",
};

/** With `off`, the icon is struck through. */
export function CallIcon({ name, off = false }: { name: keyof typeof paths; off?: boolean }) {
  return (
    <svg className="icon" viewBox="0 0 24 24" aria-hidden="true">
      <path d={paths[name]} />
      {off && <path d="M3.5 3.5l17 17" />}
    </svg>
  );
}
