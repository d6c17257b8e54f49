// Runs the programs in VERSION/programs, which were written for that release and are never changed.
//
// Each file directly in the folder is a Node program that exits with 0. It runs in an empty
// project, imports the package by its name, and finds `quorlite` on the path. The ports from $PORT
// to $PORT + 15 are reserved for it. Modules that are not programs are in subfolders.

import assert from 'node:assert/strict';
import { cpSync, readdirSync } from 'node:fs';
import { test } from 'node:test';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { Project, TESTED_RELEASES } from './project.ts';
import { keptPath, type Release } from './releases.ts';

const PORTS = 16;

/** The releases of early-programs.test.ts. programs.test.ts has all others. */
const EARLY: ReadonlySet<string> = new Set(['0.1', '0.2', '0.3']);

/** Declares a test for each program of the early releases, or of the later ones. */
export function testPrograms(age: 'early' | 'later'): void {
  for (const release of TESTED_RELEASES)
    if (EARLY.has(release.version) === (age === 'early')) testProgramsOf(release);
}

function testProgramsOf(release: Release): void {
  const folder = keptPath(release, 'programs');
  const programs = readdirSync(folder, { withFileTypes: true }).filter((entry) => entry.isFile());
  assert.notEqual(programs.length, 0);
  for (const { name } of programs) {
    test(`the program ${name} of release ${release.version} works`, async () => {
      await using project = new Project();
      cpSync(folder, project.directory, { recursive: true });
      project.env['PORT'] = String((await findFreePorts(PORTS))[0]);
      await project.run([], '', name);
    });
  }
}
