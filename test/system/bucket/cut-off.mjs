// Preload this to make the bucket fail for one process, while the file named by CUT_OFF exists.
import { existsSync, promises } from "node:fs";
import process from "node:process";

const { readFile } = promises;
promises.readFile = async (path, ...rest) => {
  if (String(path).includes("my bucket") && existsSync(process.env.CUT_OFF)) {
    throw Object.assign(new Error("the disk is cut off"), { code: "EIO" });
  }
  return readFile(path, ...rest);
};
