// The periods for which the metrics report availability.

export const WINDOW_DAYS = [1, 30];
export const LONGEST_WINDOW_MS = Math.max(...WINDOW_DAYS) * 86_400_000;
