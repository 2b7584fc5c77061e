/** Runs the README's installation commands, and uses the cluster at once. */
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { helmProgram } from '../../support/optional-dependencies.js';
import { DefaultInstallation } from '../default-installation.js';
import { imageValues, type Trial } from '../trial.js';
import { helmTest, pastedCommands } from './installation.js';

export function readmeInstallWithHelm3(trial: Trial): Promise<void> {
  return readmeInstall(trial, process.env.KVORUM_HELM_3);
}

export function readmeInstall(trial: Trial, helm = helmProgram): Promise<void> {
  return DefaultInstallation.use(trial, async (own) => {
    const { chart, image } = trial.installation;
    const isInstalled = await own.step('README installation', async () => {
      const block = /^helm install [^`]+/m.exec(await readFile('README.md', 'utf8'))?.[0];
      if (block === undefined) throw new Error('README.md has no helm install command');
      await own.shell(
        block
          .replace('helm', `'${helm}'`)
          .replace('charts/kvorum', `'${path.resolve(chart)}'`)
          .replace(/--set image\.repository=\S+/, imageValues(image).join(' ')),
      );
    });
    if (!isInstalled) return;
    await pastedCommands(own.trial);
    await helmTest(own.trial, helm);
  });
}
