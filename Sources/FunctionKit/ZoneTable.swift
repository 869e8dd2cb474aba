// Written by Scripts/zones.py from the IANA time zone database, 2025b: do not edit.
//
//     minutes east of UTC [, shift, change, change] NAME...
//
// A change is month, week, weekday and minute. The clock is shifted from the first one of a year
// to the second. Week 5 is the last of its month, weekday 0 is Sunday.

extension Zone {
    /// A rule a line, with all places where it holds.
    static var table: StaticString {
        """
        0 UTC Africa/Abidjan Africa/Accra Africa/Bamako Africa/Banjul Africa/Bissau \
        Africa/Conakry Africa/Dakar Africa/Freetown Africa/Lome Africa/Monrovia \
        Africa/Nouakchott Africa/Ouagadougou Africa/Sao_Tome America/Danmarkshavn \
        Atlantic/Reykjavik Atlantic/St_Helena
        180 Africa/Addis_Ababa Africa/Asmara Africa/Dar_es_Salaam Africa/Djibouti Africa/Kampala \
        Africa/Mogadishu Africa/Nairobi Antarctica/Syowa Asia/Aden Asia/Amman Asia/Baghdad \
        Asia/Bahrain Asia/Damascus Asia/Kuwait Asia/Qatar Asia/Riyadh Europe/Istanbul \
        Europe/Kirov Europe/Minsk Europe/Moscow Europe/Simferopol Europe/Volgograd \
        Indian/Antananarivo Indian/Comoro Indian/Mayotte
        60 Africa/Algiers Africa/Bangui Africa/Brazzaville Africa/Casablanca Africa/Douala \
        Africa/El_Aaiun Africa/Kinshasa Africa/Lagos Africa/Libreville Africa/Luanda \
        Africa/Malabo Africa/Ndjamena Africa/Niamey Africa/Porto-Novo Africa/Tunis
        120 Africa/Blantyre Africa/Bujumbura Africa/Gaborone Africa/Harare Africa/Johannesburg \
        Africa/Juba Africa/Khartoum Africa/Kigali Africa/Lubumbashi Africa/Lusaka Africa/Maputo \
        Africa/Maseru Africa/Mbabane Africa/Tripoli Africa/Windhoek Europe/Kaliningrad
        120,60,4,5,5,0,10,5,4,1440 Africa/Cairo
        60,60,3,5,0,120,10,5,0,180 Africa/Ceuta Arctic/Longyearbyen Europe/Amsterdam \
        Europe/Andorra Europe/Belgrade Europe/Berlin Europe/Bratislava Europe/Brussels \
        Europe/Budapest Europe/Busingen Europe/Copenhagen Europe/Gibraltar Europe/Ljubljana \
        Europe/Luxembourg Europe/Madrid Europe/Malta Europe/Monaco Europe/Oslo Europe/Paris \
        Europe/Podgorica Europe/Prague Europe/Rome Europe/San_Marino Europe/Sarajevo \
        Europe/Skopje Europe/Stockholm Europe/Tirane Europe/Vaduz Europe/Vatican Europe/Vienna \
        Europe/Warsaw Europe/Zagreb Europe/Zurich
        -600,60,3,2,0,120,11,1,0,120 America/Adak
        -540,60,3,2,0,120,11,1,0,120 America/Anchorage America/Juneau America/Metlakatla \
        America/Nome America/Sitka America/Yakutat
        -240 America/Anguilla America/Antigua America/Aruba America/Barbados \
        America/Blanc-Sablon America/Boa_Vista America/Campo_Grande America/Caracas \
        America/Cuiaba America/Curacao America/Dominica America/Grenada America/Guadeloupe \
        America/Guyana America/Kralendijk America/La_Paz America/Lower_Princes America/Manaus \
        America/Marigot America/Martinique America/Montserrat America/Port_of_Spain \
        America/Porto_Velho America/Puerto_Rico America/Santo_Domingo America/St_Barthelemy \
        America/St_Kitts America/St_Lucia America/St_Thomas America/St_Vincent America/Tortola
        -180 America/Araguaina America/Argentina/Buenos_Aires America/Argentina/Catamarca \
        America/Argentina/Cordoba America/Argentina/Jujuy America/Argentina/La_Rioja \
        America/Argentina/Mendoza America/Argentina/Rio_Gallegos America/Argentina/Salta \
        America/Argentina/San_Juan America/Argentina/San_Luis America/Argentina/Tucuman \
        America/Argentina/Ushuaia America/Asuncion America/Bahia America/Belem America/Cayenne \
        America/Coyhaique America/Fortaleza America/Maceio America/Montevideo America/Paramaribo \
        America/Punta_Arenas America/Recife America/Santarem America/Sao_Paulo Antarctica/Palmer \
        Antarctica/Rothera Atlantic/Stanley
        -300 America/Atikokan America/Bogota America/Cancun America/Cayman America/Eirunepe \
        America/Guayaquil America/Jamaica America/Lima America/Panama America/Rio_Branco
        -360 America/Bahia_Banderas America/Belize America/Chihuahua America/Costa_Rica \
        America/El_Salvador America/Guatemala America/Managua America/Merida America/Mexico_City \
        America/Monterrey America/Regina America/Swift_Current America/Tegucigalpa \
        Pacific/Galapagos
        -420,60,3,2,0,120,11,1,0,120 America/Boise America/Cambridge_Bay America/Ciudad_Juarez \
        America/Denver America/Edmonton America/Inuvik
        -360,60,3,2,0,120,11,1,0,120 America/Chicago America/Indiana/Knox \
        America/Indiana/Tell_City America/Matamoros America/Menominee \
        America/North_Dakota/Beulah America/North_Dakota/Center America/North_Dakota/New_Salem \
        America/Ojinaga America/Rankin_Inlet America/Resolute America/Winnipeg
        -420 America/Creston America/Dawson America/Dawson_Creek America/Fort_Nelson \
        America/Hermosillo America/Mazatlan America/Phoenix America/Whitehorse
        -300,60,3,2,0,120,11,1,0,120 America/Detroit America/Grand_Turk \
        America/Indiana/Indianapolis America/Indiana/Marengo America/Indiana/Petersburg \
        America/Indiana/Vevay America/Indiana/Vincennes America/Indiana/Winamac America/Iqaluit \
        America/Kentucky/Louisville America/Kentucky/Monticello America/Nassau America/New_York \
        America/Port-au-Prince America/Toronto
        -240,60,3,2,0,120,11,1,0,120 America/Glace_Bay America/Goose_Bay America/Halifax \
        America/Moncton America/Thule Atlantic/Bermuda
        -300,60,3,2,0,0,11,1,0,60 America/Havana
        -480,60,3,2,0,120,11,1,0,120 America/Los_Angeles America/Tijuana America/Vancouver
        -180,60,3,2,0,120,11,1,0,120 America/Miquelon
        -120 America/Noronha Atlantic/South_Georgia
        -120,60,3,5,0,-60,10,5,0,0 America/Nuuk America/Scoresbysund
        -240,60,9,1,6,1440,4,1,6,1440 America/Santiago
        -210,60,3,2,0,120,11,1,0,120 America/St_Johns
        480 Antarctica/Casey Asia/Brunei Asia/Hong_Kong Asia/Irkutsk Asia/Kuala_Lumpur \
        Asia/Kuching Asia/Macau Asia/Makassar Asia/Manila Asia/Shanghai Asia/Singapore \
        Asia/Taipei Asia/Ulaanbaatar Australia/Perth
        420 Antarctica/Davis Asia/Bangkok Asia/Barnaul Asia/Ho_Chi_Minh Asia/Hovd Asia/Jakarta \
        Asia/Krasnoyarsk Asia/Novokuznetsk Asia/Novosibirsk Asia/Phnom_Penh Asia/Pontianak \
        Asia/Tomsk Asia/Vientiane Indian/Christmas
        600 Antarctica/DumontDUrville Asia/Ust-Nera Asia/Vladivostok Australia/Brisbane \
        Australia/Lindeman Pacific/Chuuk Pacific/Guam Pacific/Port_Moresby Pacific/Saipan
        600,60,10,1,0,120,4,1,0,180 Antarctica/Macquarie Australia/Hobart Australia/Melbourne \
        Australia/Sydney
        300 Antarctica/Mawson Antarctica/Vostok Asia/Almaty Asia/Aqtau Asia/Aqtobe Asia/Ashgabat \
        Asia/Atyrau Asia/Dushanbe Asia/Karachi Asia/Oral Asia/Qostanay Asia/Qyzylorda \
        Asia/Samarkand Asia/Tashkent Asia/Yekaterinburg Indian/Kerguelen Indian/Maldives
        720,60,9,5,0,120,4,1,0,180 Antarctica/McMurdo Pacific/Auckland
        0,120,3,5,0,60,10,5,0,180 Antarctica/Troll
        720 Asia/Anadyr Asia/Kamchatka Pacific/Fiji Pacific/Funafuti Pacific/Kwajalein \
        Pacific/Majuro Pacific/Nauru Pacific/Tarawa Pacific/Wake Pacific/Wallis
        240 Asia/Baku Asia/Dubai Asia/Muscat Asia/Tbilisi Asia/Yerevan Europe/Astrakhan \
        Europe/Samara Europe/Saratov Europe/Ulyanovsk Indian/Mahe Indian/Mauritius \
        Indian/Reunion
        120,60,3,5,0,0,10,5,0,0 Asia/Beirut
        360 Asia/Bishkek Asia/Dhaka Asia/Omsk Asia/Thimphu Asia/Urumqi Indian/Chagos
        540 Asia/Chita Asia/Dili Asia/Jayapura Asia/Khandyga Asia/Pyongyang Asia/Seoul \
        Asia/Tokyo Asia/Yakutsk Pacific/Palau
        330 Asia/Colombo Asia/Kolkata
        120,60,3,5,0,180,10,5,0,240 Asia/Famagusta Asia/Nicosia Europe/Athens Europe/Bucharest \
        Europe/Helsinki Europe/Kyiv Europe/Mariehamn Europe/Riga Europe/Sofia Europe/Tallinn \
        Europe/Vilnius
        120,60,3,4,4,3000,10,4,4,3000 Asia/Gaza Asia/Hebron
        120,60,3,4,4,1560,10,5,0,120 Asia/Jerusalem
        270 Asia/Kabul
        345 Asia/Kathmandu
        660 Asia/Magadan Asia/Sakhalin Asia/Srednekolymsk Pacific/Bougainville Pacific/Efate \
        Pacific/Guadalcanal Pacific/Kosrae Pacific/Noumea Pacific/Pohnpei
        210 Asia/Tehran
        390 Asia/Yangon Indian/Cocos
        -60,60,3,5,0,0,10,5,0,60 Atlantic/Azores
        0,60,3,5,0,60,10,5,0,120 Atlantic/Canary Atlantic/Faroe Atlantic/Madeira Europe/Guernsey \
        Europe/Isle_of_Man Europe/Jersey Europe/Lisbon Europe/London
        -60 Atlantic/Cape_Verde
        570,60,10,1,0,120,4,1,0,180 Australia/Adelaide Australia/Broken_Hill
        570 Australia/Darwin
        525 Australia/Eucla
        630,30,10,1,0,120,4,1,0,120 Australia/Lord_Howe
        120,60,3,5,0,120,10,5,0,180 Europe/Chisinau
        60,-60,10,5,0,120,3,5,0,60 Europe/Dublin
        780 Pacific/Apia Pacific/Fakaofo Pacific/Kanton Pacific/Tongatapu
        765,60,9,5,0,165,4,1,0,225 Pacific/Chatham
        -360,60,9,1,6,1320,4,1,6,1320 Pacific/Easter
        -540 Pacific/Gambier
        -600 Pacific/Honolulu Pacific/Rarotonga Pacific/Tahiti
        840 Pacific/Kiritimati
        -570 Pacific/Marquesas
        -660 Pacific/Midway Pacific/Niue Pacific/Pago_Pago
        660,60,10,1,0,120,4,1,0,180 Pacific/Norfolk
        -480 Pacific/Pitcairn
        """
    }
}
