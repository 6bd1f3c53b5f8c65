// Implements `ringlet serve` for an instance: with --discover, or with --bucket and the cluster secret.

import { RingletError } from "../../base/errors.ts";
import type { Logger } from "../../base/logger.ts";
import { asOptions } from "../../base/settings/setting-options.ts";
import { DEFAULT_PORT } from "../../conf/client-listeners.ts";
import { logDiagnostic } from "../../conf/diagnostic.ts";
import { startInstance } from "../../runtime/node/instance/instance.ts";
import type { ClusterInstance } from "../../runtime/node/instance/instance-api.ts";
import { sentence } from "../../runtime/node/instance/source.ts";
import { StopRequest } from "../../runtime/node/stop-request.ts";
import { unknownVariables } from "../arguments/environment.ts";
import { enableProbeThread } from "../probes/enable.ts";
import { cannotServe } from "./cannot-serve.ts";
import { allowHeapGrowth } from "./heap-growth.ts";
import { openLog } from "./log.ts";
import { warnOfOpenListeners } from "./open-listeners.ts";
import { scheduleOptimizingCompiler } from "./optimizing-compiler.ts";
import { print } from "./output.ts";
import { readyLine } from "./ready-line.ts";
import type { ServeOptions } from "./serve-options.ts";

/** Resolves to the exit code once the instance has stopped. Throws CannotServeError. */
export async function serveInstance(options: ServeOptions): Promise<number> {
  const log = openLog(options.logLevel, options.logFile);
  enableProbeThread(log);
  const stop = new StopRequest();
  process.on("SIGHUP", () =>
    log.warn(
      "SIGHUP has no effect on an instance. It loads renewed certificates by itself. Deploy new instances to apply other changed files.",
    ),
  );
  for (const warning of unknownVariables(process.env, "serve")) log.warn(warning);
  for (const warning of options.warnings) logDiagnostic(log, options.confFile?.path ?? "", warning);
  const instance = await start(options, log).catch((error) => {
    throw cannotServe(error, options);
  });
  const isHome = options.autopilot?.discover === undefined;
  allowHeapGrowth();
  scheduleOptimizingCompiler(isHome ? "standalone" : "member");
  warnOfOpenListeners(options, log);
  const mode = isHome ? "home in a bucket" : "autopilot";
  instance.ready().then(
    () => print(readyLine(instance, options, { store: `${mode} (${instance.status().role})` })),
    () => {},
  );
  const reason = await Promise.race([stop.requested, instance.closed]);
  // The instance has logged why it closed.
  if (typeof reason !== "string") return 1;
  log.info("Handing over before shutdown. Send another signal to exit immediately.", { reason });
  try {
    await instance.close();
  } catch (error) {
    if (!(error instanceof RingletError)) throw error;
    log.error(sentence(error.message), { code: error.code });
    return 1;
  }
  log.info("Stopped.");
  return 0;
}

function start(options: ServeOptions, log: Logger): Promise<ClusterInstance> {
  const { listeners, cluster } = options;
  const { listen, ...member } = cluster!.options;
  return startInstance(
    {
      ...asOptions(options.settings),
      data: options.settings.dataFolder || false,
      ...options.autopilot,
      ...listeners,
      port: listeners.port ?? (listeners.tlsPort ? 0 : DEFAULT_PORT),
      memcachedListen: options.memcached,
      gossipJsonListen: options.gossipJson,
      webListen: options.web,
      statsListen: options.stats,
      entropyListen: options.entropy,
      backend: options.backend,
      redisFiles: options.redisFiles,
      cluster: {
        ...member,
        listen: cluster!.listenSource === "dyn-listen" ? listen : undefined,
        secretFile: cluster!.secretFile,
        previousSecretFile: cluster!.previousSecretFile,
      },
      log,
    },
    true,
  );
}
