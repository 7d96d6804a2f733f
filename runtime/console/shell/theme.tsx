// Switches between the light and the dark theme. Until the user chooses, the page follows the system's setting.

import { withStorage } from "../data/storage.ts";
import { Icon } from "../ui/icon.tsx";

const KEY = "systole-theme";
const { dataset } = document.documentElement;

export function restoreTheme(): void {
  withStorage((storage) => {
    dataset["theme"] = storage.getItem(KEY) ?? "";
  });
}

function toggle(): void {
  const current = dataset["theme"] || (matchMedia("(prefers-color-scheme: dark)").matches ? "dark" : "light");
  const theme = current === "dark" ? "light" : "dark";
  dataset["theme"] = theme;
  withStorage((storage) => storage.setItem(KEY, theme));
}

export function ThemeButton() {
  return (
    <button type="button" class="quiet" aria-label="Switch between light and dark" onClick={toggle}>
      <Icon name="theme" />
    </button>
  );
}
