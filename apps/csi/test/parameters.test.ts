import { limitsFor, parseVolumeParameters } from '../src/controller/parameters.js';

const limitsOf = (properties: string) => limitsFor(1000n, parseVolumeParameters({ pool: 'tank', properties }).props);

describe("a StorageClass's total_quota", () => {
  it("is a percentage of each volume's size, and absent by default", () => {
    expect([limitsOf('total_quota:250%'), limitsOf('rd_fac:1')]).toEqual([{ quota: 1000n, total_quota: 2500n }, { quota: 1000n }]);
  });

  it.each(['99%', '1GiB', '300'])('cannot be %s', (value) => {
    expect(() => limitsOf(`total_quota:${value}`)).toThrow('such as 300%');
  });
});
