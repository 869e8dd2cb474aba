// The meanings of the fields of keys and console sessions. Meanings.swift explains the format.

extension Meanings {
    static let key: String = """
        KeysResponse
          keys: The tenant's API keys.

        AddKeyRequest AddKeyResponse KeysResponseKey EndKeyResponse SetKeyLimitsRequest
        SetKeyLimitsResponse RecoveryResponseKey CheckupResponseExpiringKey
          tenant: The name of the tenant, or `*` for a key with the scope `signup` or `feed`.
          name: The name of the API key.
          key: The API key itself. No later response shows it.
          scopes: The scopes, which say what the key may do.
          functions: The functions that a key with the scope `deploy` may change.
          all_tenants: Whether a key with the scope `deploy` may change functions that serve all
            tenants.
          tenant_only: Whether a key with the scope `view` or `support` is barred from the cluster's
            state. That is the default for a new key.
          replaces: For a sign-up key, the name of an earlier sign-up key whose tenants it may
            brand.
          expires: When the key expires, or null for never.
          expired: Whether the key has expired.
          rate_limit: The key's rate limit, such as `100/s`, or null for none.
          last_used: The minute in which the key was last used, or null.
          revoked, deleted: Whether the key is revoked.

        ReceiptKeysResponse
          receipt_keys: The keys that sign or verify statements.

        LinkKeysResponse
          link_keys: The tenant's link keys.

        SiteKeysResponse
          site_keys: The site keys.

        AdminKeysResponse
          admin_keys: The admin keys.
          roster: The current list of admin keys, in hexadecimal, as its replicated setting encodes
            it.
          generation: The version number for the next change to that list.
          signed: With `id`, the settings that this key signed.

        ClusterKeysResponse
          cluster_keys: The cluster keys.

        RecoveryKeysResponse
          recovery_keys: The recovery keys.

        LinkSecretsResponse
          link_secrets: The link secrets.

        *ReceiptKey *ReceiptKeyResponse *LinkKey *LinkKeyResponse *AdminKey *AdminKeyRequest
        *AdminKeyResponse AddRestrictedKeyRequest AddRestrictedKeyResponse *ClusterKey
        UseClusterKeyRequest *ClusterKeyResponse *RecoveryKey *RecoveryKeyRequest
        *RecoveryKeyResponse *LinkSecret *LinkSecretResponse
          id: The ID of the key or secret.
          name: The name of the key.
          public_key: The public key, in hexadecimal.
          created: When the key was created.
          retired, deleted: Whether the key is retired.
          state: `used` is the one in use, and `accepted` one that is still valid. `waiting` is not
            used until a backup contains it. `unaccepted` means that this node does not accept it.
          lacking: The nodes that are not known to have the key.
          hash: The hash by which nodes recognize the new key.
          generation: The `generation` that `GET /v1/admin-keys` returns.
          signature: The recovery key's signature of the replicated setting as it will be after this
            request.
          role: The role to which the admin key is restricted.
          scopes: The scopes that a restricted admin key may give to API keys.
          signed: The number of settings that this request signed again.
          remaining: If this is above 0, the key is not retired yet, so repeat the request.

        ReceiptKeysResponseReceiptKey
          state: `signing` is the key in use. A `verifying` key still verifies earlier statements,
            and a `retired` one does not.

        SiteKeysResponseSiteKey AddSiteKeyRequest AddSiteKeyResponse EndSiteKeyResponse
          name: The name of the site. It can be used only once.
          key: The site key itself. No later response shows it.
          tenants: The tenants that the site may serve. A response has null for all tenants.
          nodes: The names of the site's connected nodes.
          revoked, deleted: Whether the key is revoked.

        SessionResponse LogInResponse
          role: The caller's role.
          tenant: The tenant of the caller's API key, or null for an admin key.
          name: The name of the caller's key.
          addresses: Whether the caller may list stored addresses.
          tenant_only: This is `true` for a key that cannot read the cluster's state.
          rules_active: For a tenant-only key, whether the node is ready and runs a deployed rule
            for its tenant.
          until: When the session expires, which is after eight hours.
          proof: Later requests need no key if they send the cookie, and this value in the header
            `Quell-Session`.

        Operations
          addKey-post: Creating the same key twice returns 409.
          endAdminKey-delete: A key cannot retire itself.
        """
}
