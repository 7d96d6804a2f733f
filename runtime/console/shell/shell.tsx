// The frame around the views: navigation, connection state and the dialog of changes.

import { useEffect, useErrorBoundary, useRef, useState } from "preact/hooks";
import { ActionDialog } from "../actions/dialog.tsx";
import { logOut } from "../data/http.ts";
import { href, route } from "../data/route.ts";
import { freshness, session, snapshot } from "../data/state.ts";
import { chooseTimeZone, offsetText, timeZone } from "../data/time-zone.ts";
import { namedChoices, Options } from "../ui/controls.tsx";
import { Time } from "../ui/format.tsx";
import { Icon } from "../ui/icon.tsx";
import { Badge, Callout, Loading } from "../ui/status.tsx";
import { Banners } from "./banners.tsx";
import { CurrentView, SECTIONS } from "./sections.tsx";
import { ThemeButton } from "./theme.tsx";

import "./shell.css";

import "./account.css";

/** Shows who is logged in, and logs out. */
function Account() {
  const [failed, setFailed] = useState(false);
  const viewer = session.value?.viewer;
  if (viewer === undefined) return null;
  return (
    <div class="account">
      <p>
        <strong title={viewer.name}>{viewer.name}</strong>
        <span class="muted">{viewer.role === "reader" ? "Read-only" : "Administrator"}</span>
      </p>
      <button type="button" class="small" onClick={() => logOut().catch(() => setFailed(true))}>
        Log out
      </button>
      {failed && <span role="alert">Not logged out: the server did not respond.</span>}
    </div>
  );
}

export function Shell() {
  const main = useRef<HTMLElement>(null);
  const { section, id } = route.value;
  const path = href(section, id);
  const shownPath = useRef(path);

  useEffect(() => {
    if (shownPath.current === path) return;
    shownPath.current = path;
    // As after a page load: the keyboard and screen readers continue in the new content.
    main.current?.focus({ preventScroll: true });
    scrollTo(0, 0);
  }, [path]);

  return (
    <div class="shell">
      <header class="sidebar">
        <button type="button" class="skip-link" onClick={() => main.current?.focus()}>
          Skip to the content
        </button>
        <Brand />
        <nav aria-label="Sections">
          {SECTIONS.map(({ paths, title, icon }) => (
            <a key={title} href={href(paths[0])} aria-current={paths.includes(section) ? "page" : undefined}>
              <Icon name={icon} />
              {title}
            </a>
          ))}
        </nav>
        <div class="sidebar-footer">
          <Connection />
          <Account />
        </div>
      </header>
      <div>
        <Banners />
        <main ref={main} tabIndex={-1} class={freshness.value.state === "stale" ? "stale" : undefined}>
          <Content key={path} />
        </main>
        <footer class="page-footer">
          <TimeZonePicker />
        </footer>
      </div>
      <ActionDialog />
    </div>
  );
}

function Brand() {
  return (
    <div class="brand">
      <Icon name="pulse" />
      <div>
        <strong>Systole</strong>
        <p class="muted small-text">{snapshot.value?.status.cluster}</p>
      </div>
      <ThemeButton />
    </div>
  );
}

function Connection() {
  const current = freshness.value;
  if (current.state === "live") return <Badge tone="good">Live from {current.node}</Badge>;
  if (current.state === "stale") return <Badge tone="bad">Not live</Badge>;
  if (current.state === "connecting") return <Badge tone="busy">Connecting</Badge>;
  return (
    <Badge tone="neutral" icon="clock">
      Report, <Time epochMs={snapshot.value?.status.epochMs ?? 0} />
    </Badge>
  );
}

/** A view that throws must not leave its last state on the screen. */
function Content() {
  const [error] = useErrorBoundary((cause) => console.error(cause));
  if (error) {
    return (
      <Callout tone="bad" title="This view cannot be shown. This is a bug in the console.">
        {String(error)}
      </Callout>
    );
  }
  const current = snapshot.value;
  return current === undefined ? (
    <Loading text="Waiting for the node" />
  ) : (
    <CurrentView route={route.value} snapshot={current} />
  );
}

/** Names the time zone of the page, and lets the viewer choose another. */
function TimeZonePicker() {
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
        <Options choices={namedChoices(["UTC", ...names])} />
      </select>
    </label>
  );
}
