// The wording of mail servers, as a hash table from phrases to signs.
//
// Commas separate the phrases. Only the first seven letters of a word count, so "authenticate" also
// matches "authentication". Letters outside ASCII are dropped here and in the scanned text. In a
// phrase, `@` is any address, `.` any host name, `#` a long number and `:` an empty name.

/// The table of known phrases.
struct BouncePhrases: Sendable {
    /// A phrase's hash above its sign; 0 is a free slot.
    private var slots = [UInt64](repeating: 0, count: Limits.bouncePhraseSlotsCount)

    init() {
        addOtherCauses()
        addMissingRecipients()
        addWordClasses()
    }

    private mutating func addOtherCauses() {
        add(
            .ignored,
            """
            unknown address error, unknown address related, unknown mailbox related, \
            invalid address error code, unknown recipient or mailbox unavailable, to sender, \
            to the sender, original sender, mail client, email client, or ip address, \
            may not exist, might not exist, no valid recipients, unknown error, unknown reason, \
            in reply to rcpt to command, rcpt to, delivery attempts, your address book
            """
        )
        add(
            .sender,
            """
            sender, senders, absender, expéditeur, lexpéditeur, emetteur, remitente, remetente, \
            mittente, afzender, nadawcy, invalid dns, client, helo, ehlo, my name was rejected, \
            mail from, mailfrom, from address, from domain, from header, from field, \
            envelope from, reply to address, return path, return address, bounce address, \
            source address, source ip, your ip, your domain, your host, your hostname, \
            your server, your mail server, your address, your email address, your e mail address, \
            your account, your network, your isp, sending ip, sending domain, sending host, \
            sending server, sending mta, sending address, sending quota, sending limit, \
            connecting ip, connecting host, reverse, ptr, rdns, fcrdns, verification failed for, \
            callout, callback, initial connection, refused to talk, password, login, sasl, \
            your user, your username, from unknown, from invalid, from you, from non existent, \
            from nonexistent
            """
        )
        add(
            .blocklist,
            "spamhaus, spamcop, sorbs, dnsbl, rbl, surbl, uribl, abuseat, uceprotect, blocklist"
        )
        add(
            .filter,
            """
            spam, spammer, spamming, junk, ube, uce, unsolicited, bulk, abuse, abusive, phishing, \
            virus, malware, infected, content, reputation, complaints, blocked, \
            blocking, banned, blacklist, black list, black listed, block list, denylist, \
            deny list, allowlist, allow list, whitelist, white list, greylist, graylist, \
            grey listed, spf, dkim, dmarc, authenticate, unauthenticated, auth, starttls, \
            certificate, too large, too big, message size, rate limit, rate limited, ratelimit, \
            too many, throttled, frequency, : user unknown
            """
        )
        add(
            .fault,
            """
            timed out, timeout, time out, connection refused, connection reset, lost connection, \
            unable to connect, could not connect, no route to host, network is unreachable, \
            socket error, loop, loops, looping, hop count, servfail, server failure, \
            malformed or unexpected, not found try again, name lookup failure, \
            lookup did not complete, temporary lookup, temporary failure, non recoverable, \
            unable to contact, cant contact, internal error, system error, \
            configuration error, configuration problem, couldnt create, cannot create, \
            permission denied, system resources, system storage, queue too long, \
            mx records point to, mx record points to
            """
        )
        add(
            .lookup,
            "dns, name service, name server, nameserver, mx lookup, lookup failure, lookup failed"
        )
        add(
            .full,
            """
            mailbox full, is full, box full, inbox full, account full, quota, \
            overquota, full mailbox, box space, mailbox space, \
            mailbox size, disk space, disk full, storage, mailbox exceeded, \
            mailbox has exceeded, postfach voll, ist voll, pleine, lleno, cheia, piena
            """
        )
        add(
            .suspended,
            """
            disabled, deactivated, inactive, inactivity, not active, suspended, locked, frozen, \
            discontinued, is terminated, dormant, account expired, account has expired, \
            account closed, account is closed, mailbox is blocked, account is blocked, \
            account blocked, mailbox blocked, deaktiviert, gesperrt, désactivé, desactivada
            """
        )
        add(
            .policy,
            """
            policy, policies, access denied, not allowed, not permitted, permission, \
            not authorized, unauthorized, prohibited, restricted, forbidden, relay access, \
            relaying, to relay, relay denied, relay not, rcpthosts, members, to post, \
            address no longer accepts mail from, temporary, later, deferred, expired, busy, \
            in progress, exceeded, exceeds, command output, x unix
            """
        )
        add(.messageRefused, "message rejected, message refused, mail rejected")
        add(.refusal, "reject, rejected, refused, denied, declined, not accepted")
        add(
            .afterData,
            """
            end of data, in reply to data, after data, final data, after i sent the message, \
            for text command
            """
        )
    }

    private mutating func addMissingRecipients() {
        add(
            .noSuchUser,
            """
            no mailbox here, no mailbox by that name, no account by that name, nosuchuser, \
            no user by that name, no one at this address, nobody by that name, \
            no one by that name, no one here by that name, nobody here by that name, \
            user unknown in local, user unknown in virtual, user unknown in relay, \
            mailbox not found, mail box not found, no mailbox found
            """
        )
        add(
            .noUser,
            """
            unrouteable address, unroutable address, no mailbox, no mail box, not our user, \
            not our customer, unavailable mail user, not user of this, dont exists that user, \
            no user here, no local user, no local mailbox, no account here, no account found, \
            no user named, no user with that, no account with that, recipnotfound, \
            not in validrcptto, not in my validrcptto, not in goodrcptto, mailbox deleted, \
            account deleted, user deleted, mailbox removed, account was deleted, \
            mailbox was deleted, address no longer accepts mail, no longer with the company, \
            no longer with this company, no longer employed, no longer works here, \
            no longer works for, no longer works at, has left the company, destinataire invalide, \
            destinatario non valido, destinatario inválido, no valid recipients for this mm, \
            not listed in domino, not listed in public name, not listed in the domino, \
            invalid final delivery userid, no longer on server, no user found, no recipient found, \
            not have an account, doesnt have an account, mailbox has moved, user has moved, \
            mailbox unavailable #, mailbox unavailable s2017062302, destinataire inconnu, \
            destinataire inexistant, destinatario desconocido, destinatario sconosciuto, \
            destinatario inesistente, account or domain may not exist they may be blacklisted
            """
        )
        add(
            .noDomain,
            """
            host unknown, unknown host, no such domain, unrouteable mail domain, null mx, nullmx, \
            no mx, couldnt find any host, couldnt find a mail exchanger, domain is not reachable, \
            host or domain name not found, illegal host, indicated no smtp service, \
            domain does not accept mail, recipient domain not found, invalid recipient domain, \
            recipient domain does not exist, recipient address rejected domain not found, \
            unroutable mail domain, unrouteable domain, unroutable domain, domain has no mx, \
            host does not accept mail, domain accepts no mail, no valid mx for recipient
            """
        )
        add(.someDomainMissing, "nxdomain")
        add(.recipientRejected, "recipient address rejected")
        add(.accessDenied, "recipient address rejected access denied")
        add(.addressRejected, "address rejected")
    }

    private mutating func addWordClasses() {
        add(
            .user,
            """
            user, users, username, userid, adress, adressee, mailbox, mail box, account, address, \
            alias, person, local part, localpart, maildrop, teilnehmer, benutzer, postfach, \
            adresse, utilisateur, lutilisateur, ladresse, usuario, usuário, buzón, cuenta, \
            dirección, endereço, conta, utente, casella, indirizzo, gebruiker, adres, użytkownik, \
            użytkownika, konto, konta, skrzynka, nutzer, boîte, boite, compte, buzon, direccion, \
            endereco, caixa postal, uzytkownik, uzytkownika, användare, bruger, bruker, käyttäjä, \
            uživatel, uzivatel, schranka, kullanici
            """
        )
        add(.recipient, "recipient, rcpt, empfänger, empfaenger, ontvanger, odbiorca, mottagare")
        add(.domain, "domain, domains, host, hosts, domaine, dominio, domínio")
        add(
            .otherSubject,
            """
            said, file, folder, command, record, header, key, message, signature, url, route, \
            program, script, database, table, group, ip, ip address, following address, \
            following recipient, address book, address record, server, system, service, mx, \
            hostname, mailbox unavailable
            """
        )
        add(
            .nonexistent,
            """
            not exist, not exists, not existing, doesnt exist, doesnt exists, dont exist, \
            dont exists, no exist, no exists, no longer exists, no longer exist, existiert nicht, \
            gibt es nicht, nexiste pas, n existe pas, nexiste plus, no existe, não existe, \
            nao existe, non esiste, bestaat niet, nie istnieje, neexistuje, finns inte
            """
        )
        add(
            .missing,
            """
            not found, not be found, couldnt be found, cant be found, cannot be found, \
            wasnt found, not known, not recognized, not valid, isnt valid, not registered, \
            not present, no longer valid, no longer here, no longer in use, \
            doesnt have a . account, does not have a . account, has been deleted, notfound, \
            isnt found, not be located, isnt known, isnt recognized, not in use, no longer used, \
            no longer registered, nicht vorhanden, nicht gefunden, nicht bekannt, \
            nicht mehr vorhanden, introuvable, non trouvé, no encontrado, não encontrado, \
            nao encontrado, non trovato, niet gevonden, niet bekend
            """
        )
        add(.noSuch, "no such, nie ma takiego, kein solcher")
        add(
            .bad,
            """
            not a valid, not a known, not a registered, not an existing, bad, illegal, \
            unknown or illegal, couldnt find, could not find, cannot find, cant find, \
            unable to find, unable to locate, cannot locate, could not locate
            """
        )
        add(
            .unknown,
            """
            unknown, invalid, nonexistent, non existent, non existing, unrecognized, unbekannt, \
            ungültig, inconnu, inexistant, inexistente, desconocido, desconhecido, inválido, \
            sconosciuto, inesistente, onbekend, nieznany, unknow, unkown, inconnue, ungueltig, \
            ongeldig, okänd, ukendt, ukjent, tuntematon, neznamy
            """
        )
        add(
            .qualifier,
            """
            is, was, a, an, the, that, this, name, local, virtual, email, e mail, mail, \
            destination, on this server, on this system, at this domain, in this domain, \
            on this domain
            """
        )
    }

    /// The sign of a phrase: `plain` for only the first words of one, nil if none begins so.
    func find(_ hash: UInt64) -> BounceSign? {
        let slot = slots[place(of: hash)]
        guard slot != 0 else { return nil }
        return BounceSign(rawValue: UInt8(truncatingIfNeeded: slot))
    }

    /// A word as its first seven bytes, with one more byte if there is room.
    static func word(_ byte: UInt8, after word: UInt64 = 0) -> UInt64 {
        word >> 48 == 0 ? word << 8 | UInt64(byte) : word
    }

    /// The hash of a phrase with one more word; never 0, and its lowest byte is free.
    static func join(_ hash: UInt64, _ word: UInt64) -> UInt64 {
        let mixed = (hash ^ word) &* 0x9e37_79b9_7f4a_7c15
        return (mixed ^ mixed >> 29) & ~0xff | 1 << 63
    }

    private func place(of hash: UInt64) -> Int {
        var at = Int(truncatingIfNeeded: hash >> 44) % Limits.bouncePhraseSlotsCount
        while slots[at] != 0, slots[at] & ~0xff != hash {
            at = (at + 1) % Limits.bouncePhraseSlotsCount
        }
        return at
    }

    private mutating func add(_ sign: BounceSign, _ phrases: StaticString) {
        phrases.withUTF8Buffer { bytes in
            var hash: UInt64 = 0
            var word: UInt64 = 0
            for index in 0...bytes.count {
                let byte: UInt8 = index < bytes.count ? unsafe bytes[index] : 0x2c
                if byte != 0x20, byte != 0x2c {
                    if byte < 0x80 { word = BouncePhrases.word(byte, after: word) }
                } else if word != 0 {
                    hash = BouncePhrases.join(hash, word)
                    word = 0
                    let at = place(of: hash)
                    if byte == 0x2c {
                        slots[at] = hash | UInt64(sign.rawValue)
                        hash = 0
                    } else if slots[at] == 0 {
                        slots[at] = hash
                    }
                }
            }
        }
    }
}
