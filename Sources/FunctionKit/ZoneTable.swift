// Written by Scripts/zones.py from the IANA time zone database, 2026f: do not edit.
//
//     rule    minutes east of UTC [, shift, change, change [, day]]
//     place   "0" + the area's number (10 without one) | the rest of the name | the rule's offset
//
// A change is month, week, weekday and minute. The clock is shifted from the first one of a year
// to the second. Week 5 is the last of its month, weekday 0 is Sunday. Before `day`, counted from
// 1970, the clock stays shifted. An offset in `rules` has two characters: "0" + offset / 26, and
// "A" + offset % 26.

extension Zone {
    /// The beginnings of names that a place abbreviates.
    static var areas: StaticString {
        """
        Africa/ America/ Antarctica/ Asia/ Atlantic/ Australia/ Etc/ Europe/ Indian/ Pacific/

        """
    }

    /// Each rule once.
    static var rules: StaticString {
        """
        0 180 60 120 120,60,4,5,5,0,10,5,4,1440 60,60,3,5,0,120,10,5,0,180 \
        -600,60,3,2,0,120,11,1,0,120 -540,60,3,2,0,120,11,1,0,120 -240 -180 -300 -360 \
        -420,60,3,2,0,120,11,1,0,120 -360,60,3,2,0,120,11,1,0,120 -420 \
        -300,60,3,2,0,120,11,1,0,120 -480,60,3,2,0,120,11,1,0,120 -240,60,3,2,0,120,11,1,0,120 \
        -120,60,3,5,0,-60,10,5,0,0 -300,60,3,2,0,0,11,1,0,60,21000 -180,60,3,2,0,120,11,1,0,120 \
        -120 -240,60,9,1,6,1440,4,1,6,1440 -210,60,3,2,0,120,11,1,0,120 480 420 600 \
        600,60,10,1,0,120,4,1,0,180 300 720,60,9,5,0,120,4,1,0,180 0,120,3,5,0,60,10,5,0,180 720 \
        240 120,60,3,5,0,0,10,5,0,0 360 330 540 120,60,3,5,0,180,10,5,0,240 \
        120,60,3,4,4,3000,10,4,4,3000 120,60,3,4,4,1560,10,5,0,120 270 345 660 390 210 \
        -60,60,3,5,0,0,10,5,0,60 0,60,3,5,0,60,10,5,0,120 -60 570,60,10,1,0,120,4,1,0,180 570 \
        525 630,30,10,1,0,120,4,1,0,120 -600 -660 -720 -480 -540 780 840 \
        60,-60,10,5,0,120,3,5,0,60 765,60,9,5,0,165,4,1,0,225 -360,60,9,1,6,1320,4,1,6,1320 -570 \
        660,60,10,1,0,120,4,1,0,180

        """
    }

    /// Every name, sorted by its abbreviated bytes.
    static var places: StaticString {
        """
        0Abidjan0A 0Accra0A 0Addis_Ababa0C 0Algiers0G 0Asmara0C 0Asmera0C 0Bamako0A 0Bangui0G \
        0Banjul0A 0Bissau0A 0Blantyre0J 0Brazzaville0G 0Bujumbura0J 0Cairo0N 0Casablanca0A \
        0Ceuta1O 0Conakry0A 0Dakar0A 0Dar_es_Salaam0C 0Djibouti0C 0Douala0G 0El_Aaiun0A \
        0Freetown0A 0Gaborone0J 0Harare0J 0Johannesburg0J 0Juba0J 0Kampala0C 0Khartoum0J \
        0Kigali0J 0Kinshasa0G 0Lagos0G 0Libreville0G 0Lome0A 0Luanda0G 0Lubumbashi0J 0Lusaka0J \
        0Malabo0G 0Maputo0J 0Maseru0J 0Mbabane0J 0Mogadishu0C 0Monrovia0A 0Nairobi0C 0Ndjamena0G \
        0Niamey0G 0Nouakchott0A 0Ouagadougou0A 0Porto-Novo0G 0Sao_Tome0A 0Timbuktu0A 0Tripoli0J \
        0Tunis0G 0Windhoek0J 1Adak2P 1Anchorage3S 1Anguilla4V 1Antigua4V 1Araguaina5A \
        1Argentina/Buenos_Aires5A 1Argentina/Catamarca5A 1Argentina/ComodRivadavia5A \
        1Argentina/Cordoba5A 1Argentina/Jujuy5A 1Argentina/La_Rioja5A 1Argentina/Mendoza5A \
        1Argentina/Rio_Gallegos5A 1Argentina/Salta5A 1Argentina/San_Juan5A 1Argentina/San_Luis5A \
        1Argentina/Tucuman5A 1Argentina/Ushuaia5A 1Aruba4V 1Asuncion5A 1Atikokan5F 1Atka2P \
        1Bahia5A 1Bahia_Banderas5K 1Barbados4V 1Belem5A 1Belize5K 1Blanc-Sablon4V 1Boa_Vista4V \
        1Bogota5F 1Boise5P 1Buenos_Aires5A 1Cambridge_Bay5P 1Campo_Grande4V 1Cancun5F 1Caracas4V \
        1Catamarca5A 1Cayenne5A 1Cayman5F 1Chicago6S 1Chihuahua5K 1Ciudad_Juarez5P \
        1Coral_Harbour5F 1Cordoba5A 1Costa_Rica5K 1Coyhaique5A 1Creston7V 1Cuiaba4V 1Curacao4V \
        1Danmarkshavn0A 1Dawson7V 1Dawson_Creek7V 1Denver5P 1Detroit8A 1Dominica4V 1Edmonton5K \
        1Eirunepe5F 1El_Salvador5K 1Ensenada9D 1Fort_Nelson7V 1Fort_Wayne8A 1Fortaleza5A \
        1Glace_Bay:G 1Godthab;J 1Goose_Bay:G 1Grand_Turk8A 1Grenada4V 1Guadeloupe4V 1Guatemala5K \
        1Guayaquil5F 1Guyana4V 1Halifax:G 1Havana<K 1Hermosillo7V 1Indiana/Indianapolis8A \
        1Indiana/Knox6S 1Indiana/Marengo8A 1Indiana/Petersburg8A 1Indiana/Tell_City6S \
        1Indiana/Vevay8A 1Indiana/Vincennes8A 1Indiana/Winamac8A 1Indianapolis8A 1Inuvik5K \
        1Iqaluit8A 1Jamaica5F 1Jujuy5A 1Juneau3S 1Kentucky/Louisville8A 1Kentucky/Monticello8A \
        1Knox_IN6S 1Kralendijk4V 1La_Paz4V 1Lima5F 1Los_Angeles9D 1Louisville8A 1Lower_Princes4V \
        1Maceio5A 1Managua5K 1Manaus4V 1Marigot4V 1Martinique4V 1Matamoros6S 1Mazatlan7V \
        1Mendoza5A 1Menominee6S 1Merida5K 1Metlakatla3S 1Mexico_City5K 1Miquelon=Q 1Moncton:G \
        1Monterrey5K 1Montevideo5A 1Montreal8A 1Montserrat4V 1Nassau8A 1New_York8A 1Nipigon8A \
        1Nome3S 1Noronha>T 1North_Dakota/Beulah6S 1North_Dakota/Center6S \
        1North_Dakota/New_Salem6S 1Nuuk;J 1Ojinaga6S 1Panama5F 1Pangnirtung8A 1Paramaribo5A \
        1Phoenix7V 1Port-au-Prince8A 1Port_of_Spain4V 1Porto_Acre5F 1Porto_Velho4V \
        1Puerto_Rico4V 1Punta_Arenas5A 1Rainy_River5F 1Rankin_Inlet6S 1Recife5A 1Regina5K \
        1Resolute6S 1Rio_Branco5F 1Rosario5A 1Santa_Isabel9D 1Santarem5A 1Santiago>Y \
        1Santo_Domingo4V 1Sao_Paulo5A 1Scoresbysund;J 1Shiprock5P 1Sitka3S 1St_Barthelemy4V \
        1St_Johns@C 1St_Kitts4V 1St_Lucia4V 1St_Thomas4V 1St_Vincent4V 1Swift_Current5K \
        1Tegucigalpa5K 1Thule:G 1Thunder_Bay8A 1Tijuana9D 1Toronto8A 1Tortola4V 1Vancouver7V \
        1Virgin4V 1Whitehorse7V 1Winnipeg5F 1Yakutat3S 1Yellowknife5K 2CaseyAF 2DavisAJ \
        2DumontDUrvilleAN 2MacquarieAR 2MawsonBT 2McMurdoBX 2Palmer5A 2Rothera5A 2South_PoleBX \
        2Syowa0C 2TrollCY 2VostokBT 3Aden0C 3AlmatyBT 3Amman0C 3AnadyrDY 3AqtauBT 3AqtobeBT \
        3AshgabatBT 3AshkhabadBT 3AtyrauBT 3Baghdad0C 3Bahrain0C 3BakuEC 3BangkokAJ 3BarnaulAJ \
        3BeirutEG 3BishkekFE 3BruneiAF 3CalcuttaFI 3ChitaFM 3ChoibalsanAF 3ChongqingAF \
        3ChungkingAF 3ColomboFI 3DaccaFE 3Damascus0C 3DhakaFE 3DiliFM 3DubaiEC 3DushanbeBT \
        3FamagustaFQ 3GazaGS 3HarbinAF 3HebronGS 3Ho_Chi_MinhAJ 3Hong_KongAF 3HovdAJ 3IrkutskAF \
        3Istanbul0C 3JakartaAJ 3JayapuraFM 3JerusalemHW 3KabulIZ 3KamchatkaDY 3KarachiBT \
        3KashgarFE 3KathmanduJD 3KatmanduJD 3KhandygaFM 3KolkataFI 3KrasnoyarskAJ \
        3Kuala_LumpurAF 3KuchingAF 3Kuwait0C 3MacaoAF 3MacauAF 3MagadanJH 3MakassarAF 3ManilaAF \
        3MuscatEC 3NicosiaFQ 3NovokuznetskAJ 3NovosibirskAJ 3OmskFE 3OralBT 3Phnom_PenhAJ \
        3PontianakAJ 3PyongyangFM 3Qatar0C 3QostanayBT 3QyzylordaBT 3RangoonJL 3Riyadh0C \
        3SaigonAJ 3SakhalinJH 3SamarkandBT 3SeoulFM 3ShanghaiAF 3SingaporeAF 3SrednekolymskJH \
        3TaipeiAF 3TashkentBT 3TbilisiEC 3TehranJP 3Tel_AvivHW 3ThimbuFE 3ThimphuFE 3TokyoFM \
        3TomskAJ 3Ujung_PandangAF 3UlaanbaatarAF 3Ulan_BatorAF 3UrumqiFE 3Ust-NeraAN \
        3VientianeAJ 3VladivostokAN 3YakutskFM 3YangonJL 3YekaterinburgBT 3YerevanEC 4AzoresJT \
        4Bermuda:G 4CanaryKS 4Cape_VerdeLR 4FaeroeKS 4FaroeKS 4Jan_Mayen1O 4MadeiraKS \
        4Reykjavik0A 4South_Georgia>T 4St_Helena0A 4Stanley5A 5ACTAR 5AdelaideLV 5BrisbaneAN \
        5Broken_HillLV 5CanberraAR 5CurrieAR 5DarwinMX 5EuclaNB 5HobartAR 5LHINF 5LindemanAN \
        5Lord_HoweNF 5MelbourneAR 5NSWAR 5NorthMX 5PerthAF 5QueenslandAN 5SouthLV 5SydneyAR \
        5TasmaniaAR 5VictoriaAR 5WestAF 5YancowinnaLV 6GMT0A 6GMT+00A 6GMT+1LR 6GMT+10OH \
        6GMT+11OM 6GMT+12OR 6GMT+2>T 6GMT+35A 6GMT+44V 6GMT+55F 6GMT+65K 6GMT+77V 6GMT+8OW \
        6GMT+9PB 6GMT-00A 6GMT-10G 6GMT-10AN 6GMT-11JH 6GMT-12DY 6GMT-13PG 6GMT-14PK 6GMT-20J \
        6GMT-30C 6GMT-4EC 6GMT-5BT 6GMT-6FE 6GMT-7AJ 6GMT-8AF 6GMT-9FM 6GMT00A 6Greenwich0A \
        6UCT0A 6UTC0A 6Universal0A 6Zulu0A 7Amsterdam1O 7Andorra1O 7AstrakhanEC 7AthensFQ \
        7BelfastKS 7Belgrade1O 7Berlin1O 7Bratislava1O 7Brussels1O 7BucharestFQ 7Budapest1O \
        7Busingen1O 7ChisinauFQ 7Copenhagen1O 7DublinPO 7Gibraltar1O 7GuernseyKS 7HelsinkiFQ \
        7Isle_of_ManKS 7Istanbul0C 7JerseyKS 7Kaliningrad0J 7KievFQ 7Kirov0C 7KyivFQ 7LisbonKS \
        7Ljubljana1O 7LondonKS 7Luxembourg1O 7Madrid1O 7Malta1O 7MariehamnFQ 7Minsk0C 7Monaco1O \
        7Moscow0C 7NicosiaFQ 7Oslo1O 7Paris1O 7Podgorica1O 7Prague1O 7RigaFQ 7Rome1O 7SamaraEC \
        7San_Marino1O 7Sarajevo1O 7SaratovEC 7Simferopol0C 7Skopje1O 7SofiaFQ 7Stockholm1O \
        7TallinnFQ 7Tirane1O 7TiraspolFQ 7UlyanovskEC 7UzhgorodFQ 7Vaduz1O 7Vatican1O 7Vienna1O \
        7VilniusFQ 7Volgograd0C 7Warsaw1O 7Zagreb1O 7ZaporozhyeFQ 7Zurich1O 8Antananarivo0C \
        8ChagosFE 8ChristmasAJ 8CocosJL 8Comoro0C 8KerguelenBT 8MaheEC 8MaldivesBT 8MauritiusEC \
        8Mayotte0C 8ReunionEC 9ApiaPG 9AucklandBX 9BougainvilleJH 9ChathamQP 9ChuukAN 9EasterRQ \
        9EfateJH 9EnderburyPG 9FakaofoPG 9FijiDY 9FunafutiDY 9Galapagos5K 9GambierPB \
        9GuadalcanalJH 9GuamAN 9HonoluluOH 9JohnstonOH 9KantonPG 9KiritimatiPK 9KosraeJH \
        9KwajaleinDY 9MajuroDY 9MarquesasSU 9MidwayOM 9NauruDY 9NiueOM 9NorfolkSZ 9NoumeaJH \
        9Pago_PagoOM 9PalauFM 9PitcairnOW 9PohnpeiJH 9PonapeJH 9Port_MoresbyAN 9RarotongaOH \
        9SaipanAN 9SamoaOM 9TahitiOH 9TarawaDY 9TongatapuPG 9TrukAN 9WakeDY 9WallisDY 9YapAN \
        :Arctic/Longyearbyen1O :Brazil/Acre5F :Brazil/DeNoronha>T :Brazil/East5A :Brazil/West4V \
        :CET1O :CST6CDT6S :Canada/Atlantic:G :Canada/Central5F :Canada/Eastern8A \
        :Canada/Mountain5K :Canada/Newfoundland@C :Canada/Pacific7V :Canada/Saskatchewan5K \
        :Canada/Yukon7V :Chile/Continental>Y :Chile/EasterIslandRQ :Cuba<K :EETFQ :EST5F \
        :EST5EDT8A :Egypt0N :EirePO :Factory0A :GBKS :GB-EireKS :GMT0A :GMT+00A :GMT-00A :GMT00A \
        :Greenwich0A :HSTOH :HongkongAF :Iceland0A :IranJP :IsraelHW :Jamaica5F :JapanFM \
        :KwajaleinDY :Libya0J :MET1O :MST7V :MST7MDT5P :Mexico/BajaNorte9D :Mexico/BajaSur7V \
        :Mexico/General5K :NZBX :NZ-CHATQP :Navajo5P :PRCAF :PST8PDT9D :Poland1O :PortugalKS \
        :ROCAF :ROKFM :SingaporeAF :Turkey0C :UCT0A :US/Alaska3S :US/Aleutian2P :US/Arizona7V \
        :US/Central6S :US/East-Indiana8A :US/Eastern8A :US/HawaiiOH :US/Indiana-Starke6S \
        :US/Michigan8A :US/Mountain5P :US/Pacific9D :US/SamoaOM :UTC0A :Universal0A :W-SU0C \
        :WETKS :Zulu0A

        """
    }
}
