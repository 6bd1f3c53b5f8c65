// Preload this module into a server to stall every save that would replace an RDB file. The new file
// is written, but its sync never ends.
import { existsSync, promises } from "node:fs";
import { syncBuiltinESMExports } from "node:module";

const { open } = promises;
promises.open = async (path, ...rest) => {
  const file = await open(path, ...rest);
  const replaced = /^(.*\.rdb)\.part$/.exec(String(path))?.[1];
  if (replaced !== undefined && existsSync(replaced)) file.sync = () => new Promise(() => {});
  return file;
};
syncBuiltinESMExports();
