#!/usr/bin/env node
// A broadcast node in typical Node.js style: readline events, setInterval and promises.

import { createInterface } from 'node:readline';

import { chance } from './chance.mjs';
import { GOSSIP_MS, Node, quiet } from './node.mjs';

const node = new Node();

setInterval(async () => {
  node.gossip(quiet ? {} : { chance: await chance() });
}, GOSSIP_MS);

createInterface({ input: process.stdin })
  .on('line', (line) => node.handle(line))
  .on('close', () => process.exit());
