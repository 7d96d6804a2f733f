// Control API handlers for membership and cluster key changes.

import { recordedWho } from "../client/caller.ts";
import type { MEMBER_METHODS } from "../protocol/control/members.ts";
import type { Caller } from "./access.ts";
import type { Invitations } from "./invitations.ts";
import { addMember, changeAddresses, changeKey, listMembers, type MembersDeps, removeMember } from "./members.ts";
import type { ApiHandlers } from "./server.ts";

export function memberHandlers(
  deps: MembersDeps,
  invitations: Invitations,
): Pick<ApiHandlers, keyof typeof MEMBER_METHODS> {
  const attributed = <Request extends { readonly who: string }>(request: Request, { user }: Caller): Request => {
    return { ...request, who: recordedWho(request.who, user) };
  };
  return {
    "member-list": () => ({ nodes: listMembers(deps) }),
    "member-add": (request, caller) => addMember(deps, attributed(request, caller)),
    "member-remove": (request, caller) => removeMember(deps, attributed(request, caller)),
    "member-address": (request, caller) => changeAddresses(deps, attributed(request, caller)),
    "member-replace": (request, caller) => invitations.replace(attributed(request, caller)),
    "key-change": (request, caller) => changeKey(deps, attributed(request, caller)),
    invite: (request, caller) => invitations.invite(attributed(request, caller)),
  };
}
