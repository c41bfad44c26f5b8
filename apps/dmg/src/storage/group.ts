import { unsigned } from '@daos/control/arguments';
import type { CliArgument, CliGroup, CliOption } from '@daos/control/cli';

import { parseMemRatio } from '../pool/ratio.js';

const HOST_LIST: CliOption = { flags: '-l, --host-list <hosts>', description: 'hosts, such as node[1-3,7]:10001' };
const PCI_ADDRESS: CliOption = {
  flags: '-a, --pci-address <address>',
  description: 'PCI address of the SSD, such as 0000:81:00.0',
  required: true,
};
const VERBOSE: CliOption = { flags: '-v, --verbose', description: 'show every device' };

const HOST: CliOption = { flags: '-l, --host <host>', description: 'a single host', required: true };
const RANK: CliOption = { flags: '-r, --rank <rank>', description: 'only this rank', parse: unsigned, typeName: 'uint32' };
const DEVICES: CliArgument = { name: '[ids]' };

export const STORAGE_GROUP: CliGroup = {
  name: 'storage',
  aliases: ['sto'],
  description: 'manage server storage',
  commands: [
    {
      name: 'format',
      description: 'format storage for use by DAOS',
      options: [
        HOST_LIST,
        VERBOSE,
        { flags: '--force', description: 'reformat storage that is already formatted (destroys data)' },
        {
          flags: '--replace',
          description: 'reuse the ranks that the engines had before; first check that their disks are lost, not just unmounted',
        },
      ],
      run: async (context) => (await import('./format.js')).run(context),
    },
    {
      name: 'led',
      description: 'manage device LEDs',
      commands: [
        {
          name: 'check',
          description: 'show the LED state',
          options: [HOST_LIST],
          args: [DEVICES],
          run: async (context) => (await import('./manage.js')).runLedCheck(context),
        },
        {
          name: 'identify',
          description: 'blink the LED to identify a device',
          options: [
            HOST_LIST,
            {
              flags: '--timeout <minutes>',
              description: 'minutes to blink; 0: until reset (default: 2)',
              parse: unsigned,
              typeName: 'uint32',
            },
            { flags: '--reset', description: 'stop blinking' },
          ],
          args: [DEVICES],
          run: async (context) => (await import('./manage.js')).runLedIdentify(context),
        },
      ],
    },
    {
      name: 'nvme-add-device',
      description: 'give a running engine an SSD that has been added to its bdev_list',
      options: [
        HOST_LIST,
        PCI_ADDRESS,
        {
          flags: '-e, --engine-index <index>',
          description: 'index of the engine on the host',
          required: true,
          parse: unsigned,
          typeName: 'uint32',
        },
        {
          flags: '-t, --tier-index <index>',
          description: 'index of the storage tier (default: the first block device tier)',
          parse: unsigned,
          typeName: 'int32',
        },
      ],
      run: async (context) => (await import('./nvme.js')).runAddDevice(context),
    },
    {
      name: 'nvme-rebind',
      description: "bind a listed SSD to the kernel's driver, and give it to its engine",
      options: [HOST_LIST, PCI_ADDRESS],
      run: async (context) => (await import('./nvme.js')).runRebind(context),
    },
    {
      name: 'query',
      description: 'query storage usage and devices',
      commands: [
        {
          name: 'list-devices',
          description: "engines' devices",
          options: [
            HOST_LIST,
            RANK,
            { flags: '-b, --health', description: 'also show health statistics' },
            { flags: '-u, --uuid <uuid>', description: 'only this device' },
            { flags: '-e, --show-evicted', description: 'only faulty devices' },
          ],
          run: async (context) => (await import('./devices.js')).runDevices(context),
        },
        {
          name: 'list-pools',
          description: "list the pools with data on the engines' devices",
          options: [
            HOST_LIST,
            RANK,
            { flags: '-u, --uuid <uuid>', description: 'only this pool' },
            { flags: '-v, --verbose', description: 'also show blobs' },
          ],
          run: async (context) => (await import('./devices.js')).runPools(context),
        },
        {
          name: 'usage',
          description: 'show used and free space',
          options: [
            HOST_LIST,
            { flags: '-u, --show-usable', description: 'show the space usable by new pools (MD-on-SSD mode only)' },
            {
              flags: '--mem-ratio <ratio>',
              description: 'with --show-usable: memory file size as a percentage of the metadata size',
              parse: parseMemRatio,
              typeName: 'main.tierRatioFlag',
            },
          ],
          run: async (context) => (await import('./usage.js')).run(context),
        },
      ],
    },
    {
      name: 'replace',
      description: 'replace devices',
      commands: [
        {
          name: 'nvme',
          description: 'replace a faulty device with the one that is mounted in its place, and reintegrate its targets',
          options: [
            HOST,
            {
              flags: '--old-uuid <uuid>',
              description: 'UUID of the faulty device; with a new device, the data that only this one holds is lost',
              required: true,
            },
            {
              flags: '--new-uuid <uuid>',
              description: 'UUID of the new device, from storage query list-devices; pass the old UUID to reuse the faulty device',
              required: true,
            },
          ],
          run: async (context) => (await import('./manage.js')).runReplace(context),
        },
      ],
    },
    {
      name: 'scan',
      description: 'show storage devices',
      options: [HOST_LIST, VERBOSE, { flags: '-n, --nvme-health', description: 'show SSD health statistics' }],
      run: async (context) => (await import('./scan.js')).run(context),
    },
    {
      name: 'set',
      description: 'set device state',
      commands: [
        {
          name: 'nvme-faulty',
          description: 'mark a device as faulty until it is replaced',
          options: [
            HOST,
            { flags: '-u, --uuid <uuid>', description: 'UUID of the device', required: true },
            { flags: '-f, --force', description: 'do not prompt for confirmation' },
          ],
          run: async (context) => (await import('./manage.js')).runSetFaulty(context),
        },
      ],
    },
  ],
};
