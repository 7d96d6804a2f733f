// Line icons on a 24-unit grid. They are decoration: the text beside them carries the meaning.

const CIRCLE = "M12 3a9 9 0 1 0 0 18 9 9 0 0 0 0-18z";

const PATHS = {
  pulse: "M2 12h5l2.5-7 5 14 2.5-7h5",
  overview: "M4 4h7v7H4zM14 4h6v4h-6zM14 11h6v9h-6zM4 14h7v6H4z",
  resource: "M12 3l8 4.5v9L12 21l-8-4.5v-9zM4 7.5l8 4.5 8-4.5M12 12v9",
  node: "M4 4h16v7H4zM4 13h16v7H4zM8 7.5h.01M8 16.5h.01",
  clock: `${CIRCLE}M12 7v5l3 2`,
  branch: "M12 21v-8L5 5M12 13l7-8M5 9V5h4M19 9V5h-4",
  changes: "M4 20l1-4L16 5l3 3L8 19zM14 7l3 3",
  plugin: "M9 3v5M15 3v5M6 8h12v4a6 6 0 0 1-12 0zM12 18v3",
  good: `${CIRCLE}M8 12.5l3 3 5-6`,
  warn: "M12 4l9.5 16h-19zM12 10v4M12 17h.01",
  bad: "M8 3h8l5 5v8l-5 5H8l-5-5V8zM9 9l6 6M15 9l-6 6",
  info: `${CIRCLE}M12 11v5M12 8h.01`,
  neutral: `${CIRCLE}M8 12h8`,
  busy: "M20 12a8 8 0 1 1-3-6.2M20 4v4h-4",
  power: "M12 3v8M7 6a8 8 0 1 0 10 0",
  star: "M12 3l2.8 5.9 6.2.8-4.6 4.4 1.2 6.4-5.6-3.2-5.6 3.2 1.2-6.4L3 9.7l6.2-.8z",
  search: "M11 4a7 7 0 1 0 0 14 7 7 0 0 0 0-14zM16 16l5 5",
  plus: "M12 5v14M5 12h14",
  close: "M6 6l12 12M18 6L6 18",
  check: "M5 12.5l4.5 4.5L19 7",
  copy: "M9 9h11v11H9zM5 15H4V4h11v1",
  undo: "M8 5L4 9l4 4M4 9h10a5 5 0 0 1 0 10h-4",
  arrow: "M4 12h16M14 6l6 6-6 6",
  down: "M6 9l6 6 6-6",
  lock: "M5 11h14v9H5zM8 11V8a4 4 0 0 1 8 0v3",
  theme: `${CIRCLE}M12 3v18M12 8l5-3M12 13l8-5M12 18l9-5`,
} as const;

export type IconName = keyof typeof PATHS;

export function Icon({ name }: { name: IconName }) {
  return (
    <svg class={`icon icon-${name}`} viewBox="0 0 24 24" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  );
}
