// PUBLISH and SPUBLISH: send a message to the subscribers of a channel.

import { PUBLISH, SPUBLISH } from "../../../engine/connection-commands.ts";
import type { CommandFacts } from "../../../store/command.ts";
import { publishMessage } from "../../messages/publish-message.ts";
import type { SessionCommand } from "../../session-command.ts";

export const publish: SessionCommand<"integer"> = publishing("channel", PUBLISH);
export const spublish = publishing("shard", SPUBLISH);

function publishing(kind: "channel" | "shard", facts: CommandFacts): SessionCommand {
  return {
    ...facts,
    run({ host, args, reply }) {
      reply.integer(publishMessage(host.channels, kind, args.view(1), args.view(2)));
    },
  };
}
