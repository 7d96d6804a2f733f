// Switches between light and dark. Until it is used, the page follows the system.

import { Icon } from "../ui/icon.tsx";

const KEY = "systole-theme";
const { dataset } = document.documentElement;

/** A browser may deny storage, as some do for local files. The choice then lasts until the next reload. */
function withStorage(use: (storage: Storage) => void): void {
  try {
    use(localStorage);
  } catch {}
}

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
