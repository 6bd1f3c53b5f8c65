#!/usr/bin/env node
// Entry point of the `ringlet` command. It connects run() to the process.

import { MEMBER_COMMAND } from "./members/calls.ts";
import { type ProcessInvocation, run } from "./run.ts";
import { exitAfterOutput } from "./serve/output.ts";
import { serve } from "./serve/serve.ts";

// Ignore write errors, because the reader of the output may exit first.
for (const output of [process.stdout, process.stderr]) output.on("error", () => {});

// Do not await this call. Subcommands are imported on demand, and need this module to have finished
// loading.
void begin();

async function begin(): Promise<void> {
  if (process.argv[2] === MEMBER_COMMAND && process.send !== undefined) {
    (await import("./members/member.ts")).runMember();
    return;
  }
  // deploy/redis-image/redis-server passes one of these words.
  if (process.argv[2] === "image-redis-server" || process.argv[2] === "image-valkey-server") {
    const { redisServer } = await import("./redis-image/redis-server.ts");
    const program = process.argv[2] === "image-redis-server" ? "redis-server" : "valkey-server";
    process.exitCode = await redisServer(program, process.argv.slice(3));
    return;
  }
  const { env, stdout, stderr } = process;
  process.exitCode = await run(process.argv.slice(2), { env, stdout, stderr, takeOver });
}

async function takeOver(invocation: ProcessInvocation): Promise<number> {
  switch (invocation.command) {
    case "serve": {
      const { options } = invocation;
      const start = options.autopilot
        ? (await import("./serve/serve-instance.ts")).serveInstance
        : options.settings.members
          ? (await import("./members/supervise.ts")).supervise
          : serve;
      // Exit explicitly, so that open handles such as HTTP keep-alive connections cannot keep the
      // process alive.
      return exitAfterOutput(await start(options));
    }
    case "dev": {
      const { dev } = await import("./dev/dev.ts");
      return process.exit(await dev(invocation.options));
    }
    case "cli":
      return (await import("./shell/shell.ts")).shell(invocation.options);
  }
}
