"use strict";
const { existsSync, readdirSync } = require("node:fs");
const { machine } = require("node:os");
const { join } = require("node:path");

/** The path of `stator-node` for this machine. */
exports.program = function program() {
  const programs = join(__dirname, "programs");
  const platform = `${process.platform}-${machine()}`;
  const path = join(programs, platform, "stator-node");
  if (!existsSync(path)) {
    const others = readdirSync(programs).join(", ");
    throw new Error(`stator-node is built for ${others}, not for ${platform}: use its container image`);
  }
  return path;
};
