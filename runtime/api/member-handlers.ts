// Control API handlers for membership and cluster key changes.

import { recordedWho } from "../client/caller.ts";
import type { MEMBER_METHODS } from "../protocol/control/members.ts";
import type { Caller } from "./access.ts";
import type { Invitations } from "./invitations.ts";
import { addMember, changeKey, listMembers, type MembersParts, removeMember } from "./members.ts";
import type { ApiHandlers } from "./server.ts";

export function memberHandlers(
  parts: MembersParts,
  invitations: Invitations,
): Pick<ApiHandlers, keyof typeof MEMBER_METHODS> {
  const by = <Wish extends { readonly who: string }>(wish: Wish, { user }: Caller): Wish => {
    return { ...wish, who: recordedWho(wish.who, user) };
  };
  return {
    "member-list": () => ({ nodes: listMembers(parts) }),
    "member-add": (wish, caller) => addMember(parts, by(wish, caller)),
    "member-remove": (wish, caller) => removeMember(parts, by(wish, caller)),
    "key-change": (wish, caller) => changeKey(parts, by(wish, caller)),
    invite: (wish, caller) => invitations.invite(by(wish, caller)),
  };
}
