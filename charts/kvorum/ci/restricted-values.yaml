# For users who cannot create Roles or ServiceAccounts.
serviceAccount: { create: false, name: kvorum }
rbac: { create: false, clusterWide: false }
