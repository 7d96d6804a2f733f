// Names the time zone of the page, and lets the viewer choose another.

import { useState } from "preact/hooks";
import { chooseTimeZone, offsetText, timeZone } from "../data/time-zone.ts";

export function TimeZonePicker() {
  const chosen = timeZone.value;
  // The list has hundreds of names, so it is made when it is about to open.
  const [names, setNames] = useState(chosen === undefined ? [] : [chosen]);
  const listAll = () => setNames(Intl.supportedValuesOf("timeZone"));

  return (
    <label class="time-zone">
      <span class="muted">Times in {offsetText(new Date())}</span>
      <select
        aria-label="Time zone"
        value={chosen ?? ""}
        onFocus={listAll}
        onPointerDown={listAll}
        onChange={(event) => chooseTimeZone(event.currentTarget.value)}
      >
        <option value="">This browser's zone</option>
        {[...new Set(["UTC", ...names])].map((name) => (
          <option key={name} value={name}>
            {name}
          </option>
        ))}
      </select>
    </label>
  );
}
