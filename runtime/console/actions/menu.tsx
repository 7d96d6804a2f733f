// The buttons that open the dialog: alone, or in a popover of further actions.

import type { ComponentChildren } from "preact";
import { useId, useRef } from "preact/hooks";
import { freshness } from "../data/state.ts";
import { Icon } from "../ui/icon.tsx";
import { type Task, task } from "./task.ts";

const GAP_PX = 4;
const MENU_WIDTH_PX = 200;

/** Its tooltip is the title of the task, which names the object. */
export function TaskButton(props: { opens: Task; class?: string; children: ComponentChildren }) {
  const open = (event: { currentTarget: HTMLElement }) => {
    // Close the menu first. That focuses the menu's button, to which the focus returns when the dialog closes.
    event.currentTarget.closest<HTMLElement>("[popover]")?.hidePopover();
    task.value = props.opens;
  };
  return (
    <button
      type="button"
      class={props.class}
      title={props.opens.title}
      aria-haspopup="dialog"
      disabled={freshness.value.state !== "live"}
      onClick={open}
    >
      {props.children}
    </button>
  );
}

export function MoreMenu({
  of,
  isSmall = false,
  children,
}: {
  of: string;
  isSmall?: boolean;
  children: ComponentChildren;
}) {
  const id = useId();
  const menu = useRef<HTMLDivElement>(null);

  const place = (event: { currentTarget: HTMLElement }) => {
    const { right, top, bottom } = event.currentTarget.getBoundingClientRect();
    const opensUp = bottom > innerHeight * 0.7;
    Object.assign(menu.current?.style ?? {}, {
      width: `${MENU_WIDTH_PX}px`,
      left: `${scrollX + Math.max(GAP_PX, right - MENU_WIDTH_PX)}px`,
      top: `${scrollY + (opensUp ? top - GAP_PX : bottom + GAP_PX)}px`,
      translate: opensUp ? "0 -100%" : "",
    });
  };

  return (
    <>
      <button
        type="button"
        class={isSmall ? "small" : undefined}
        aria-label={`More actions for ${of}`}
        popovertarget={id}
        disabled={freshness.value.state !== "live"}
        onClick={place}
      >
        More <Icon name="down" />
      </button>
      <div ref={menu} id={id} popover="auto" class="action-menu">
        {children}
      </div>
    </>
  );
}
