// INFO server: the version, uptime and port of the node.

import { uptimeMs } from "../../../base/application-time.ts";
import { certificateProblem } from "../../certificate-status.ts";
import { configurationWarning } from "../../configuration-warning.ts";
import { VALKEY_VERSION } from "../../valkey-libraries.ts";
import { reportedVersion } from "../../withheld.ts";
import type { Section } from "./section.ts";

const withoutLineBreaks = (path = ""): string => path.replace(/[\r\n]/g, " ");

export const server: Section = {
  title: "Server",
  byDefault: true,
  lines(host, session) {
    const { facts, runtime } = host;
    const mode = host.clustering.modeOf(session);
    const uptime = Math.floor(uptimeMs(host) / 1000);
    const problem = certificateProblem(host.state.certificates?.());
    const warning = configurationWarning(host);
    return [
      // Clients check this version to decide which commands they can use.
      ["redis_version", reportedVersion(host, session)],
      ...(session?.valkeyLibrary ? [["valkey_version", VALKEY_VERSION] as const] : []),
      ["ringlet_version", facts.version],
      ["redis_git_sha1", "00000000"],
      ["redis_git_dirty", 0],
      ["redis_build_id", `ringlet-${facts.version}`],
      ["redis_mode", mode],
      ["os", facts.platform],
      // The data is stored in 32-bit WebAssembly memory.
      ["arch_bits", 32],
      ["monotonic_clock", "performance.now"],
      ["multiplexing_api", facts.pollApi ?? "none"],
      // The node has one thread, and no part of it is compiled with GCC.
      ["atomicvar_api", "none"],
      ["gcc_version", "0.0.0"],
      ["process_id", facts.processId],
      // The node does not notify a service manager.
      ["process_supervised", "no"],
      ["run_id", host.runId],
      ["tcp_port", mode === "sentinel" ? host.clustering.ports.sentinelPort : facts.port()],
      ["server_time_usec", Math.floor(runtime.now() * 1000)],
      ["uptime_in_seconds", uptime],
      ["uptime_in_days", Math.floor(uptime / 86_400)],
      ["hz", 10],
      ["configured_hz", 10],
      ["lru_clock", Math.floor(runtime.now() / 1000) & 0xffffff],
      ["executable", withoutLineBreaks(facts.executable)],
      ["config_file", withoutLineBreaks(host.state.confFile?.path)],
      ["io_threads_active", 0],
      ...(problem === undefined ? [] : [["certificate_problem", problem] as const]),
      ...(warning === undefined ? [] : [["configuration_warning", warning] as const]),
    ];
  },
};
