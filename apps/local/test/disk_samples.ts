// As 0.7.0 stores them. Never change these.
export const LABEL_V1 =
  '{"version":1,"sha256":"a3fd87fe8c6e2f19402399c57549309219f61449ae7d43f1227c81751109f34f","label":{"disk":"00000000-0000-4000-800' +
  '0-000000000001","membership":{"system":"00000000-0000-4000-8000-000000000009","generation":7,"phase":"ready","targets":1,"erasur' +
  'eCode":false,"members":[{"id":"00000000-0000-4000-8000-000000000001","state":"active","rank":0},{"id":"00000000-0000-4000-8000-0' +
  '00000000002","state":"lost","rank":1},{"id":"00000000-0000-4000-8000-000000000003","state":"new","isAdded":true}],"resumes":[{"i' +
  'd":"00000000-0000-4000-8000-000000000008","from":4}]},"files":{"certs/admin.key":"key"}}}';

export const RECORD_V1 =
  '{"version":1,"dir":"/srv/daos","membership":{"system":"00000000-0000-4000-8000-000000000009","generation":7,"phase":"ready","tar' +
  'gets":1,"erasureCode":false,"members":[{"id":"00000000-0000-4000-8000-000000000001","state":"active","rank":0},{"id":"00000000-0' +
  '000-4000-8000-000000000002","state":"lost","rank":1},{"id":"00000000-0000-4000-8000-000000000003","state":"new","isAdded":true}]' +
  ',"resumes":[{"id":"00000000-0000-4000-8000-000000000008","from":4}]},"places":[{"path":"/mnt/a/daos","mountPoint":"/mnt/a"},null' +
  ',null],"servers":[{"port":10001,"engines":[{"targets":1,"fabricPort":20000}]}]}';

// As 0.8.0 stores it.
export const LABEL_V2 =
  '{"version":2,"sha256":"3c871c623b27bc922de0da995dbb4d162ec6bb358c9549b3718b6030c02669b8","label":{"disk":"00000000-0000-4000-800' +
  '0-000000000003","membership":{"system":"00000000-0000-4000-8000-000000000009","generation":12,"phase":"ready","targets":1,"erasu' +
  'reCode":false,"members":[{"id":"00000000-0000-4000-8000-000000000001","state":"gone"},{"id":"00000000-0000-4000-8000-00000000000' +
  '2","state":"active","rank":1},{"id":"00000000-0000-4000-8000-000000000003","state":"active","rank":2},{"id":"00000000-0000-4000-' +
  '8000-000000000004","state":"filling","rank":3,"replaces":[1]},{"id":"00000000-0000-4000-8000-000000000005","state":"new","replac' +
  'es":[1,3]}],"resumes":[]},"files":{}}}';
